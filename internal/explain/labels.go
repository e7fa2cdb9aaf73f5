package explain

import (
	"slices"
	"strings"
)

// A LabelTally finds the labels of one service that have no usable endpoint. The health and 'selkie
// doctor' both name those. The zero value is empty.
type LabelTally struct {
	labels    map[string]labelState // The key is LABEL.NAME.
	hidden    []string              // A lease hides a usable instance of each LABEL.NAME.
	leased    []string              // Each LABEL.NAME selects an instance that follows the lease.
	isServing bool                  // The service as a whole has an endpoint.
}

// A labelState is the state of the instances with a label. The highest state among them counts.
type labelState int

const (
	labelResting labelState = iota // The instances are drained, on standby or not checked yet.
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
	for name := range strings.FieldsSeq(o.Labelled) {
		if t.labels == nil {
			t.labels = make(map[string]labelState)
		}
		t.labels[name] = max(t.labels[name], state)
	}
	t.hidden = slices.AppendSeq(t.hidden, strings.FieldsSeq(o.Hidden))
	if o.Leased {
		t.leased = slices.AppendSeq(t.leased, strings.FieldsSeq(o.Labelled))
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

// Hidden returns each LABEL.NAME whose usable instances are all hidden by a lease, in sorted order.
// It leaves out the labels of the leased instance, whose standbys are meant to be hidden. It
// returns none in the same cases as [LabelTally.Lost].
func (t *LabelTally) Hidden(knowsCluster bool) (names []string) {
	if !t.isServing || !knowsCluster {
		return nil
	}
	for _, name := range t.hidden {
		if t.labels[name] != labelServing && !slices.Contains(t.leased, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HiddenByLease says that a lease leaves some labels without an endpoint.
func HiddenByLease(names []string) string {
	return list(names) + plural(len(names), " is", " are") + " hidden by a lease, so callers get no endpoint"
}

// NoEndpoint says that some services or labels have no usable endpoint.
func NoEndpoint(names []string) string {
	return list(names) + plural(len(names), " has", " have") + " no usable endpoint"
}
