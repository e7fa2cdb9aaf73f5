package access

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/tcplink"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// agreeing returns three members that accept the key "new", trust one CA, and have revoked the
// certificate in question.
func agreeing() *Evidence {
	e := &Evidence{}
	for i := range 3 {
		e.Members = append(e.Members, Member{Name: fmt.Sprint("m", i), Addr: fmt.Sprintf("10.0.0.%d:1", i), Access: inspect.Access{
			Keys: []string{"new"}, Retired: make(map[string]time.Time), IsTLS: true, Verdict: tcplink.Verdict{IsRefused: true, Reason: "it is revoked"},
			Trust: tcplink.Trust{
				IsKnown: true, CAs: []tcplink.CA{{Subject: "CN=ca", Fingerprint: "01"}},
				Lists: []tcplink.RevocationList{{Issuer: "CN=ca", Issued: noon, Revoked: 2, Digest: "two"}},
			},
		}})
	}
	return e
}

// withOldKey gives each member one relation to the key "old": k keeps it, g has it in its grace
// period, d has dropped it, - lacks it, and o keeps it and is too old to say more.
func withOldKey(relations string) func(*Evidence) {
	return func(e *Evidence) {
		for i, relation := range relations {
			m := &e.Members[i]
			if strings.ContainsRune("kgo", relation) {
				m.Keys = append(m.Keys, "old")
			}
			if strings.ContainsRune("gd", relation) {
				m.Retired["old"] = noon
			}
			m.IsTLS = false
		}
	}
}

func silence(reason Reason) func(*Evidence) {
	return func(e *Evidence) { e.Members[2].Unknown, e.Members[2].Access = reason, inspect.Access{} }
}

func TestEachDifferenceNamesItsMembers(t *testing.T) {
	const m2 = `m2 \(10.0.0.2:1\)`
	askKey, askCertificate := func(e *Evidence) { e.Key = "old" }, func(e *Evidence) { e.HasCertificate = true }
	list := func(e *Evidence) *tcplink.RevocationList { return &e.Members[2].Trust.Lists[0] }
	for _, c := range []struct {
		want    string // the findings that are not ok
		changes []func(*Evidence)
	}{
		{``, nil},
		{``, changes(withOldKey("gg-"))},
		{``, changes(withOldKey("dd-"), askKey)},
		{`fail keys: key old, which other members have retired, is still accepted by ` + m2, changes(withOldKey("ggk"))},
		{`warn keys: key old is accepted by ` + m2 + `, but not by m0 .*`, changes(withOldKey("--k"))},
		{`warn keys: .* still accepted until 2026-01-02T12:00:00Z by ` + m2, changes(withOldKey("ddg"))},
		{`warn keys: .* no member has retired it`, changes(withOldKey("kkk"))},
		{`fail keys: key old is still accepted until .* by m0 .*`, changes(withOldKey("gg-"), askKey)},
		{`warn keys: traffic without a key is accepted by ` + m2, changes(func(e *Evidence) { e.Members[2].Keys = []string{"new", "none"} }, askKey)},

		{`warn keys: unknown for members that are down: ` + m2, changes(silence(Down), askKey)},
		{`skip keys: unknown for members that have left: ` + m2, changes(silence(Left), askKey)},
		{`warn certificate: unknown for members that did not answer: ` + m2, changes(silence(Silent), askCertificate)},
		{`skip revocations: unknown .* configures TLS itself: ` + m2, changes(func(e *Evidence) { e.Members[2].Trust = tcplink.Trust{} })},
		{`warn members: this member may not know all others: it is cut off`, changes(func(e *Evidence) { e.Incomplete = "it is cut off" })},
		{`fail members: this member knows only 3 of the 4 members`, changes(func(e *Evidence) { e.Expected = 4 })},

		{``, changes(func(e *Evidence) { list(e).Issued = noon.Add(-time.Hour) })},
		{``, changes(func(e *Evidence) {
			e.Members[2].Trust.Lists = append(e.Members[2].Trust.Lists, tcplink.RevocationList{Issuer: "CN=empty"})
		})},
		{`fail revocations: .* \(2 revoked\) is missing at ` + m2, changes(func(e *Evidence) { e.Members[2].Trust.Lists = nil })},
		{`fail revocations: .* is missing at ` + m2, changes(func(e *Evidence) { list(e).Digest, list(e).Revoked = "one", 1 })},
		{`fail revocations: .* is missing at m0 .*, m1 \S+`, changes(func(e *Evidence) { list(e).Digest, list(e).Issued = "other two", noon.Add(time.Hour) })},
		{`warn revocations: .* only until the next restart at ` + m2, changes(func(e *Evidence) { list(e).IsKept = true })},
		{`warn CAs: the CA "CN=old" .* is trusted by ` + m2 + `, but not .*`, changes(func(e *Evidence) {
			e.Members[2].Trust.CAs = append(e.Members[2].Trust.CAs, tcplink.CA{Subject: "CN=old", Fingerprint: "02"})
		})},

		{`warn CAs: the CA "CN=old" .* is trusted by ` + m2 + `, but not .*`, changes(func(e *Evidence) { // the others have removed it with its list
			trust := &e.Members[2].Trust
			trust.CAs = append(trust.CAs, tcplink.CA{Subject: "CN=old", Fingerprint: "02"})
			trust.Lists = append(trust.Lists, tcplink.RevocationList{Issuer: "CN=old", Revoked: 1, Digest: "one"})
		})},
		{`warn keys: no member has a record of key odl, .*: new, old`, changes(withOldKey("kkk"), func(e *Evidence) { e.Key = "odl" })},
		{`skip keys: .* only other members list: m9 \(10.0.0.9:1\)`, changes(askKey, func(e *Evidence) {
			absent := func(name, addr string) inspect.Absent {
				return inspect.Absent{Name: name, Addr: netip.MustParseAddrPort(addr)}
			}
			e.Members[1].Absent = []inspect.Absent{absent("m9", "10.0.0.9:1"), absent("m2", "10.0.0.8:1"), absent("forgotten", "10.0.0.7:1")}
			e.Members[2].Absent = []inspect.Absent{absent("m9", "10.0.0.9:1"), absent("", "10.0.0.1:1"), absent("", "10.0.0.8:1")}
			e.Members = WithUnlisted(e.Members, func(a inspect.Absent) bool { return a.Name == "forgotten" })
		})},

		{``, changes(askCertificate)},
		{`fail certificate: .* still admitted by ` + m2, changes(func(e *Evidence) { e.Members[2].Verdict = tcplink.Verdict{IsAdmitted: true} }, askCertificate)},
		{`warn certificate: unknown for ` + m2 + `: why`, changes(func(e *Evidence) { e.Members[2].Verdict = tcplink.Verdict{Reason: "why"} }, askCertificate)},
		{`warn certificate: .* do not use TLS`, changes(withOldKey("---"), askCertificate)},
	} {
		e := agreeing()
		for _, change := range c.changes {
			change(e)
		}
		report := Judge(*e)
		var said []string
		for _, f := range slices.DeleteFunc(slices.Clone(report.Findings), func(f Finding) bool { return f.Level == OK }) {
			said = append(said, fmt.Sprintf("%s %s: %s", f.Level, f.Check, f.Text))
		}
		all := strings.Join(said, "\n")
		if !regexp.MustCompile("^"+c.want+"$").MatchString(all) || report.IsFinished != (c.want == "") || len(report.Findings) == 0 {
			t.Errorf("want %q, got %+v", c.want, report.Findings)
		}
	}
}

func changes(all ...func(*Evidence)) []func(*Evidence) { return all }

func TestReportOfALargeClusterStaysShort(t *testing.T) {
	long.Only(t)
	e := agreeing()
	for i := range 1000 {
		e.Members = append(e.Members, Member{Name: "\x1b[2J", Addr: fmt.Sprint(i), Access: inspect.Access{Keys: []string{"new", fmt.Sprint(i)}}})
	}
	if text := fmt.Sprint(Judge(*e).Findings); len(text) > 16<<10 || strings.Contains(text, "\x1b") {
		t.Errorf("the findings have %d bytes: %.500q", len(text), text)
	}
}

func TestAdviceForAbsentMembersPresumesNoChangeOfKeys(t *testing.T) {
	for _, reason := range []Reason{Down, Left} {
		remedy := unknown([]Member{{Name: "m", Unknown: reason}})[0].Remedy
		if !strings.HasPrefix(remedy, "if you have changed keys") {
			t.Errorf("the advice for %q is %q", reason, remedy)
		}
	}
}
