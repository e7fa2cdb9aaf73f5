package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/sim"
)

// A faultFlag is the value of a flag for a fault.
type faultFlag struct {
	verb *faultVerb
	text string
}

// A faultVerb is a flag for a fault.
type faultVerb struct {
	kind         sim.FaultKind // also the name of the flag
	value, usage string
	lasts        duration
}

// A duration says whether the flag of a fault takes +D.
type duration uint8

const (
	never duration = iota
	mayHave
	mustHave
)

var faultVerbs = []faultVerb{
	{sim.FaultCrash, "K@T[+D]", "K crash, and start again after D", mayHave},
	{sim.FaultRestart, "K@T", "K crash, and start again at once", never},
	{sim.FaultPause, "K@T+D", "K are paused for D", mustHave},
	{sim.FaultFreeze, "K@T+D", "K are paused for D, with their clocks", mustHave},
	{sim.FaultLeave, "K@T", "K leave", never},
	{sim.FaultJoin, "COUNT@T[+D]", "COUNT new nodes start within D", mayHave},
	{sim.FaultMetadata, "K@T", "the metadata of K changes", never},
	{sim.FaultBroadcast, "K@T", "K broadcast a payload", never},
	{sim.FaultRotate, "GRACE@T+D", "the key is replaced in three steps of D/3, and the old one is accepted for GRACE (with --wire sealed)", mustHave},
	{sim.FaultPartition, "K/K@T[+D]", "no packet passes between the groups", mayHave},
}

// faultFlags collects the flags of all verbs in one list, in their order.
type faultFlags struct {
	verb *faultVerb
	list *[]faultFlag
}

func (f *faultFlags) String() string { return "" }
func (f *faultFlags) Type() string   { return f.verb.value }
func (f *faultFlags) Set(s string) error {
	*f.list = append(*f.list, faultFlag{f.verb, s})
	return nil
}

// parse returns the fault of a flag.
func (s *script) parse(number int, f faultFlag) (fault sim.Fault, err error) {
	fault = sim.Fault{Name: fmt.Sprintf("%s-%d", f.verb.kind, number), Kind: f.verb.kind}
	var who string
	if who, fault.At, fault.For, err = f.split(s.span); err != nil {
		return fault, err
	}
	switch f.verb.kind {
	case sim.FaultJoin:
		fault.Nodes, err = s.newcomers(who)
		return fault, err
	case sim.FaultRotate:
		fault.Amount, err = s.grace(who)
		return fault, err
	}
	groups, err := s.groups(who, number)
	if err != nil {
		return fault, err
	}
	switch {
	case f.verb.kind == sim.FaultPartition && len(groups) < 2:
		return fault, errors.New("it takes at least two groups of nodes, such as 0-4/rest")
	case f.verb.kind == sim.FaultPartition:
		fault.Groups = groups
	case len(groups) > 1:
		return fault, fmt.Errorf("it takes one group of nodes, not %d", len(groups))
	default:
		fault.Nodes = groups[0]
	}
	return fault, nil
}

// grace returns the grace period of an old key.
func (s *script) grace(text string) (int64, error) {
	d, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return 0, err
	case d < 0:
		return 0, fmt.Errorf("%v must not be less than 0", d)
	case s.spoken() != sim.WireSealed:
		return 0, errors.New("there are keys only with --wire sealed")
	}
	return int64(d), nil
}

// newcomers returns the numbers of new nodes.
func (s *script) newcomers(text string) (sim.Set, error) {
	count, err := strconv.Atoi(text)
	if most := mostNodes - s.nodes - s.joined; err != nil || count < 1 || count > most {
		return nil, fmt.Errorf("%q is not a number from 1 to %d", text, most)
	}
	var set sim.Set
	for range count {
		set = append(set, uint32(s.nodes+s.joined))
		s.joined++
	}
	return set, nil
}

// split splits K@T+D.
func (f faultFlag) split(most time.Duration) (who string, at, span time.Duration, err error) {
	who, when, ok := strings.Cut(f.text, "@")
	if !ok {
		return "", 0, 0, fmt.Errorf("@ and a time are missing: it takes %s", f.verb.value)
	}
	begin, length, long := strings.Cut(when, "+")
	if at, err = time.ParseDuration(begin); err != nil {
		return "", 0, 0, err
	}
	if at < 0 || at > most {
		return "", 0, 0, fmt.Errorf("%v is not within --for %v", at, most)
	}
	switch {
	case long && f.verb.lasts == never:
		return "", 0, 0, fmt.Errorf("it has no duration: it takes %s", f.verb.value)
	case !long && f.verb.lasts == mustHave:
		return "", 0, 0, fmt.Errorf("+ and a duration are missing: it takes %s", f.verb.value)
	case long:
		if span, err = time.ParseDuration(length); err == nil && span <= 0 {
			err = fmt.Errorf("%v must be more than 0", span)
		}
	}
	return who, at, span, err
}

// groups returns the groups of nodes that slashes separate. No node may be in two of them.
func (s *script) groups(text string, number int) ([]sim.Set, error) {
	rng := rand.New(rand.NewPCG(s.seed, uint64(number)))
	parts := strings.Split(text, "/")
	groups := make([]sim.Set, len(parts))
	named := make([]bool, s.nodes)
	rest := -1
	for i, part := range parts {
		if part == "rest" {
			if rest >= 0 {
				return nil, errors.New("rest can be only one group")
			}
			rest = i
			continue
		}
		group, err := parseNodes(part, s.nodes, rng)
		if err != nil {
			return nil, err
		}
		for _, n := range group {
			if named[n] {
				return nil, fmt.Errorf("node %d is named twice", n)
			}
			named[n] = true
		}
		groups[i] = group
	}
	if rest >= 0 {
		for n := range s.nodes {
			if !named[n] {
				groups[rest] = append(groups[rest], uint32(n))
			}
		}
		if len(groups[rest]) == 0 {
			return nil, errors.New("no node is left for rest")
		}
	}
	return groups, nil
}

// parseNodes returns the nodes of a text such as 0,2,7-9. With rng it also accepts random:5.
func parseNodes(text string, nodes int, rng *rand.Rand) (sim.Set, error) {
	if text == "all" {
		text = fmt.Sprintf("0-%d", nodes-1)
	}
	if count, ok := strings.CutPrefix(text, "random:"); ok && rng != nil {
		n, err := strconv.Atoi(count)
		if err != nil || n < 1 || n > nodes {
			return nil, fmt.Errorf("%q is not a number from 1 to %d", count, nodes)
		}
		var set sim.Set
		for _, k := range rng.Perm(nodes)[:n] {
			set = append(set, uint32(k))
		}
		slices.Sort(set)
		return set, nil
	}
	var set sim.Set
	for part := range strings.SplitSeq(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		from, err := parseNode(first, nodes)
		if err != nil {
			return nil, err
		}
		to, err := parseNode(last, nodes)
		if err != nil {
			return nil, err
		}
		if from > to {
			return nil, fmt.Errorf("%s goes backwards", part)
		}
		for n := from; n <= to; n++ {
			set = append(set, n)
		}
	}
	return set, nil
}

func parseNode(text string, nodes int) (uint32, error) {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a node", text)
	}
	if n < 0 || n >= nodes {
		return 0, fmt.Errorf("there is no node %d: they are 0 to %d", n, nodes-1)
	}
	return uint32(n), nil
}
