package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/tcplink"
)

func hasKnownTrust(m Member) bool { return hasAnswered(m) && m.Trust.IsKnown }

func (m Member) trustsAllOf(other Member) bool {
	return !slices.ContainsFunc(other.Trust.CAs, func(ca tcplink.CA) bool { return !slices.Contains(m.Trust.CAs, ca) })
}

// compareCAs reports each CA that only some members trust. compareRevocations names the unknown
// members.
func compareCAs(members []Member) (found []Finding) {
	members = where(members, hasKnownTrust)
	cas := make(map[string]tcplink.CA)
	for _, m := range members {
		for _, ca := range m.Trust.CAs {
			cas[ca.Fingerprint] = ca
		}
	}
	for _, fingerprint := range slices.Sorted(maps.Keys(cas)) {
		trusts := func(m Member) bool { return slices.Contains(m.Trust.CAs, cas[fingerprint]) }
		others := where(members, func(m Member) bool { return !trusts(m) })
		if len(others) == 0 {
			continue
		}
		found = append(found, Finding{
			Level: Warning,
			Text: fmt.Sprintf("the CA %.128q with the fingerprint %s is trusted by %s, but not by %s",
				cas[fingerprint].Subject, escape.Short(fingerprint), names(where(members, trusts)), names(others)),
			Remedy: "if it is an old CA, remove it where it is trusted; if it is a new one, add it where it is missing",
		})
	}
	return found
}

// compareRevocations reports the members whose revocations differ from those in the latest list of
// each issuer.
func compareRevocations(members []Member) []Finding {
	found := unknown(members)
	if custom := where(members, func(m Member) bool { return hasAnswered(m) && !m.Trust.IsKnown }); len(custom) > 0 {
		found = append(found, Finding{
			Level: Skipped, Text: "unknown for members whose program configures TLS itself: " + names(custom),
			Remedy: "'selkie access --refuses-cert FILE' asks them about one certificate",
		})
	}
	var lists []string
	for _, latest := range latestLists(members) {
		lists = append(lists, fmt.Sprintf("%d by %.128q", latest.Revoked, latest.Issuer))
		found = append(found, compareList(where(members, hasKnownTrust), latest)...)
	}
	return OrFine(found, "%s has the same revocations: %s", everybody(members), cmp.Or(strings.Join(lists, ", "), "none"))
}

// latestLists returns the latest list of each issuer that any member has. Of two from the same
// second, the longer one counts as the later.
func latestLists(members []Member) []tcplink.RevocationList {
	var all []tcplink.RevocationList
	for _, m := range members {
		all = append(all, m.Trust.Lists...)
	}
	slices.SortFunc(all, func(a, b tcplink.RevocationList) int {
		return cmp.Or(cmp.Compare(a.Issuer, b.Issuer), b.Issued.Compare(a.Issued), cmp.Compare(b.Revoked, a.Revoked), cmp.Compare(a.Digest, b.Digest))
	})
	return slices.CompactFunc(all, func(a, b tcplink.RevocationList) bool { return a.Issuer == b.Issuer })
}

func compareList(members []Member, latest tcplink.RevocationList) (found []Finding) {
	var behind, forgetful []Member
	holders := where(members, func(m Member) bool { return slices.Contains(m.Trust.Lists, latest) })
	for _, m := range members {
		i := slices.IndexFunc(m.Trust.Lists, func(l tcplink.RevocationList) bool { return l.Issuer == latest.Issuer })
		switch {
		case i < 0 && latest.Revoked == 0:
		case i < 0 && !slices.ContainsFunc(holders, m.trustsAllOf): // it may have removed the list with its CA, which compareCAs reports
		case i < 0, m.Trust.Lists[i].Digest != latest.Digest:
			behind = append(behind, m)
		case m.Trust.Lists[i].IsKept:
			forgetful = append(forgetful, m)
		}
	}
	list := fmt.Sprintf("the revocation list that %.128q issued at %s (%d revoked)", latest.Issuer, stamp(latest.Issued), latest.Revoked)
	const remedy = "put that list into the CA file there"
	if len(behind) > 0 {
		found = append(found, Finding{Level: Failure, Text: list + " is missing at " + names(behind), Remedy: remedy})
	}
	if len(forgetful) > 0 {
		found = append(found, Finding{Level: Warning, Text: list + " applies only until the next restart at " + names(forgetful), Remedy: remedy})
	}
	return found
}

// refusalOfCertificate reports the members that admit the holder of the certificate in the
// question, or may do so.
func refusalOfCertificate(members []Member) []Finding {
	found := unknown(members)
	var admitting []Member
	undecided, reasons := make(map[string][]Member), make(map[string]bool)
	for _, m := range where(members, hasAnswered) {
		reason := escape.Visible(m.Verdict.Reason)
		switch {
		case !m.IsTLS:
			undecided["they do not use TLS"] = append(undecided["they do not use TLS"], m)
		case m.Verdict.IsAdmitted:
			admitting = append(admitting, m)
		case !m.Verdict.IsRefused:
			undecided[reason] = append(undecided[reason], m)
		default:
			reasons[reason] = true
		}
	}
	if len(admitting) > 0 {
		found = append(found, Finding{
			Level: Failure, Text: "the certificate is still admitted by " + names(admitting),
			Remedy: "put a list that revokes it into the CA file there; or, for a CA, remove it and all CAs below it from that file",
		})
	}
	for _, reason := range slices.Sorted(maps.Keys(undecided)) {
		found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("unknown for %s: %s", names(undecided[reason]), reason)})
	}
	return OrFine(found, "%s refuses the certificate: %s", everybody(members), strings.Join(slices.Sorted(maps.Keys(reasons)), ", or "))
}
