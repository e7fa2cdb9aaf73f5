package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
)

// A path is one that a member has tried to another one. Both have answered the survey, so both are
// alive.
type path struct {
	from, to string
	fault    string // how it failed; empty if it works
}

// A pathCheck is the check of one protocol.
type pathCheck struct {
	// try returns the result between two members, or false if there is none.
	try func(from Answer, to string) (fault string, ok bool)
	// isRoundTrip says that a fault shows in both directions.
	isRoundTrip bool
	// The remedies for paths to one member, from one member, and between some.
	into, outOf, between string
}

func datagrams(e *Evidence) []Finding {
	check := pathCheck{
		try: func(from Answer, to string) (string, bool) {
			rtt, ok := from.RTTs[to]
			if rtt < 0 {
				return "no answer", ok
			}
			return "", ok
		},
		isRoundTrip: true,
		into:        "open its port for UDP in both directions, and check its --advertise",
		outOf:       "let UDP out of its machine",
		between:     "open the port for UDP in the firewalls between them",
	}
	if e.isTCP() {
		check.into = "open its port for incoming TCP, and check its --advertise and its problems"
		check.outOf = "let TCP out of its machine, and look at its problems"
		check.between = "open the port for TCP in the firewalls between them, and look at the problems of both"
	}
	return check.run(e)
}

func streams(e *Evidence) []Finding {
	return pathCheck{
		try: func(from Answer, to string) (string, bool) {
			p, ok := from.Paths[to]
			return p.Stream, ok && !p.IsStreamUntried
		},
		into:    "open its port for incoming TCP, and take it out of any proxy or service mesh",
		outOf:   "let TCP out of its machine, and past any proxy or service mesh",
		between: "open the port for TCP in the firewalls between them",
	}.run(e)
}

func large(e *Evidence) []Finding {
	remedy := "let fragments and ICMP pass, or lower --max-packet (Config.Protocol.MaxPacket) on all members"
	if e.isTCP() {
		remedy = "let ICMP pass, or lower the MTU of the interfaces to that of the path"
	}
	return pathCheck{
		try: func(from Answer, to string) (string, bool) {
			p, ok := from.Paths[to]
			if ok = ok && from.RTTs[to] >= 0; p.Large != 0 {
				return fmt.Sprintf("datagrams of %d bytes get lost", p.Large), ok
			}
			return "", ok
		},
		into: remedy, outOf: remedy, between: remedy,
	}.run(e)
}

func (c pathCheck) run(e *Evidence) (found []Finding) {
	if why := e.lonely(); why != nil {
		return why
	}
	answers := e.surveys()
	paths := c.paths(answers)
	if len(paths) == 0 {
		return skipped("no member has tried it")
	}
	count := len(paths)
	for _, side := range []struct {
		end          func(path) string
		text, remedy string
	}{
		{func(p path) string { return p.to }, "no member reaches %s (%s)", c.into},
		{func(p path) string { return p.from }, "%s reaches no member (%s)", c.outOf},
	} {
		blamed, fault := failAlways(paths, side.end)
		if len(blamed) == 0 {
			continue
		}
		found = append(found, Finding{Level: Failure, Text: fmt.Sprintf(side.text, e.list(blamed), fault), Remedy: side.remedy})
		paths = slices.DeleteFunc(paths, func(p path) bool {
			return slices.Contains(blamed, side.end(p)) || c.isRoundTrip && slices.Contains(blamed, p.from)
		})
	}
	if paths = slices.DeleteFunc(paths, func(p path) bool { return p.fault == "" }); len(paths) > 0 {
		text := cli.ListSome(paths, func(p path) string {
			return fmt.Sprintf("from %s to %s (%s)", e.called(p.from), e.called(p.to), p.fault)
		})
		found = append(found, Finding{Level: Failure, Text: "it fails " + text, Remedy: c.between})
	}
	if possible := len(answers) * (len(answers) - 1); count < possible {
		return access.OrFine(found, "%d of %d paths were tested, and none fails", count, possible)
	}
	return access.OrFine(found, "all %s", cli.CountOf(count, "path works", "paths work"))
}

// paths returns those that were tried, in order.
func (c pathCheck) paths(answers []Answer) (all []path) {
	for _, from := range answers {
		for _, to := range answers {
			if fault, ok := c.try(from, to.Addr); ok {
				all = append(all, path{from.Addr, to.Addr, fault})
			}
		}
	}
	return all
}

// failAlways returns the members at one end of several paths that all fail, and one of the faults.
func failAlways(paths []path, end func(path) string) (blamed []string, fault string) {
	byMember := make(map[string][]path)
	for _, p := range paths {
		byMember[end(p)] = append(byMember[end(p)], p)
	}
	for _, at := range slices.Sorted(maps.Keys(byMember)) {
		if own := byMember[at]; len(own) > 1 && !slices.ContainsFunc(own, func(p path) bool { return p.fault == "" }) {
			blamed = append(blamed, at)
			fault = own[0].fault
		}
	}
	return blamed, fault
}
