package explain

import (
	"slices"
	"strings"
)

// A LabelTally finds the labels of one service that have no usable endpoint. The health and 'selkie
// doctor' both name those. The zero value is empty.
type LabelTally struct {
	labels    map[string]labelState // The key is LABEL.NAME.
	isServing bool                  // The service as a whole has an endpoint.
}

// A labelState is the state of the instances with a label. The highest state among them counts.
type labelState int

const (
	labelResting labelState = iota // The instances are drained, idle by their checks or not checked yet.
	labelLost
	labelServing
)

// Add counts an offer under each of its labels.
func (t *LabelTally) Add(o Offer) {
	state := labelLost
	switch {
	case o.Unusable == "" || o.Kept:
		state = labelServing
		t.isServing = true
	case o.Avoided:
		state = labelServing // Callers of a label get an avoided instance if it has no better one.
	case o.Drained || o.Expected:
		state = labelResting
	}
	t.raise(o.Labelled, state)
	t.raise(o.Withheld, labelLost)
	t.raise(o.OnlyFor, labelServing)
}

// raise gives a state to each of some names, which spaces separate, unless it has a better one.
func (t *LabelTally) raise(names string, state labelState) {
	for name := range strings.FieldsSeq(names) {
		if t.labels == nil {
			t.labels = make(map[string]labelState)
		}
		t.labels[name] = max(t.labels[name], state)
	}
}

// Lost returns each LABEL.NAME that has no usable endpoint for an unplanned reason, in sorted
// order. It returns none if the whole service has no endpoint, which says more, or if the agent
// does not know its cluster.
func (t *LabelTally) Lost(knowsCluster bool) (names []string) {
	if !t.isServing || !knowsCluster {
		return nil
	}
	for name, state := range t.labels {
		if state == labelLost {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// NoEndpoint says that some services or labels have no usable endpoint.
func NoEndpoint(names []string) string {
	return list(names) + plural(len(names), " has", " have") + " no usable endpoint"
}
