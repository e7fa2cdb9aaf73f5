package doctor

import (
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/escape"
)

// OfAccess converts the findings of an agent that has compared whom the members admit.
func OfAccess(found []access.Finding) (converted []Finding) {
	for _, f := range found {
		converted = append(converted, Finding{Check: escape.Line(f.Check), Level: Level(escape.Line(string(f.Level))), Text: escape.Line(f.Text), Remedy: escape.Line(f.Remedy)})
	}
	return converted
}

// accessCheck returns the findings of one check of that comparison.
func (e *Evidence) accessCheck(name string) (found []Finding) {
	for _, f := range OfAccess(e.Access) {
		if f.Check == name {
			found = append(found, f)
		}
	}
	return found
}

// acceptedKeys compares the keys that the members accept, whether or not anybody uses them.
func acceptedKeys(e *Evidence) []Finding {
	if e.IsAccessUnknown {
		return skipped("the agent has not asked the members which keys they accept")
	}
	return e.accessCheck(access.CheckKeys)
}

func revocations(e *Evidence) []Finding {
	if e.IsAccessUnknown && e.isTLS() {
		return skipped("the agent has not asked the members for their CAs and revocation lists")
	}
	return e.accessCheck(access.CheckRevocations)
}

func authorities(e *Evidence) []Finding { return e.accessCheck(access.CheckCAs) }

// UnfinishedKeys returns the findings that 'selkie keys list' prints below its table.
func UnfinishedKeys(found []access.Finding, hasCompared bool) []Finding {
	e := &Evidence{Access: found, IsAccessUnknown: !hasCompared}
	unfinished := []Finding{}
	for _, f := range append(e.accessCheck(access.CheckMembers), acceptedKeys(e)...) {
		if f.Level != OK {
			f.Check = access.CheckKeys
			unfinished = append(unfinished, f)
		}
	}
	return unfinished
}
