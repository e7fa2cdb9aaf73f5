package doctor

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/explain"
)

// drains names the running members that are drained. Even without services, such a member owns no
// keys.
func drains(e *Evidence) []Finding {
	drained := slices.DeleteFunc(slices.Clone(e.Members), func(m selkie.Member) bool { return !m.State.Active() || describe.Drain(m) == "" })
	if len(drained) == 0 {
		return nil
	}
	text := cli.ListSome(drained, func(m selkie.Member) string { return describe.Called(describe.Ref(m)) + " is " + describe.Drain(m) })
	remedy := "if the maintenance is over, run 'selkie resume' there"
	if slices.ContainsFunc(drained, e.isHandingOver) {
		remedy = "wait for the holder that is shutting down; afterwards, " + remedy
	}
	return []Finding{{Level: Warning, Text: text, Remedy: remedy}}
}

// isHandingOver reports whether a holder on a member is known to be shutting down.
func (e *Evidence) isHandingOver(m selkie.Member) bool {
	for _, o := range e.Offers {
		if o.MemberAddr == m.Addr() && e.handoverOf(o) == explain.HandoverBegun {
			return true
		}
	}
	return false
}

// warnings turns the warnings of the agent into findings. Missing seeds are a failure if they leave
// it alone.
func warnings(e *Evidence) (found []Finding) {
	if e.AreWarningsUnknown {
		return []Finding{{Check: api.WarningSettings, Level: Skipped, Text: "the agent did not report on its settings, seeds and handlers"}}
	}
	isAlone := !slices.ContainsFunc(e.Members, func(m selkie.Member) bool { return m.State.Active() && !e.isSelf(m.Addr().String()) })
	for _, w := range e.Warnings {
		if w.Kind == api.WarningHandover {
			continue // The check of the services has this advice, with the name of the lease.
		}
		f := access.FindingsOf(concern.OfWarning(w.Kind, isAlone).With(w.Text))[0]
		f.Check = w.Kind
		if f.Level == OK {
			f.Level = Warning
		}
		found = append(found, f)
	}
	return found
}
