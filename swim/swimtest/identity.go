// Package swimtest checks the laws that selkie relies on, for people who write an
// [swim.Identity], a [swim.Codec] or a merge function of their own. Each check is
// called from a test with some values to try, and reports what it finds broken
// as errors of that test.
package swimtest

import (
	"testing"

	"github.com/selkie-go/selkie/swim"
)

// Identity checks the laws of [swim.Identity] with the given identities and
// those that renewing them leads to. Several should share an address, and
// differ.
func Identity[ID swim.Identity[ID, Addr], Addr comparable](t testing.TB, ids ...ID) {
	t.Helper()
	if len(ids) == 0 {
		t.Fatal("Identity needs an identity to try")
	}
	ids = withRenewed(ids)
	for _, a := range ids {
		checkPure(t, a)
		checkRenew(t, a)
		for _, b := range ids {
			if a.Addr() == b.Addr() {
				checkOrder(t, a, b, ids)
				checkRenewPast(t, a, b)
			}
		}
	}
}

// withRenewed returns the identities, and two renewals of each.
func withRenewed[ID swim.Identity[ID, Addr], Addr comparable](ids []ID) []ID {
	var all []ID
	for _, id := range ids {
		all = append(all, id)
		for range 2 {
			next, ok := id.Renew()
			if !ok {
				break
			}
			all = append(all, next)
			id = next
		}
	}
	return all
}

func checkPure[ID swim.Identity[ID, Addr], Addr comparable](t testing.TB, id ID) {
	t.Helper()
	if id != id {
		t.Errorf("%v differs from itself", id)
	}
	if id.Addr() != id.Addr() {
		t.Errorf("%v.Addr() is not always the same", id)
	}
	next, ok := id.Renew()
	if again, okAgain := id.Renew(); next != again || ok != okAgain {
		t.Errorf("%v.Renew() is not always the same", id)
	}
}

func checkRenew[ID swim.Identity[ID, Addr], Addr comparable](t testing.TB, id ID) {
	t.Helper()
	next, ok := id.Renew()
	if !ok {
		return
	}
	if next.Addr() != id.Addr() {
		t.Errorf("%v.Renew() moves to another address: %v", id, next)
	}
	if !next.Supersedes(id) {
		t.Errorf("%v.Renew() does not supersede it: %v", id, next)
	}
}

// checkRenewPast checks the method RenewPast, if the identity has it.
func checkRenewPast[ID swim.Identity[ID, Addr], Addr comparable](t testing.TB, id, rival ID) {
	t.Helper()
	overtaker, hasMethod := any(id).(interface{ RenewPast(ID) (ID, bool) })
	if !hasMethod {
		return
	}
	next, ok := overtaker.RenewPast(rival)
	if ok && (next.Addr() != id.Addr() || !next.Supersedes(id) || !next.Supersedes(rival)) {
		t.Errorf("%v.RenewPast(%v) does not supersede both at their address: %v", id, rival, next)
	}
}

// checkOrder checks that Supersedes is a strict weak order among identities
// of one address.
func checkOrder[ID swim.Identity[ID, Addr], Addr comparable](t testing.TB, a, b ID, ids []ID) {
	t.Helper()
	switch ab, ba := a.Supersedes(b), b.Supersedes(a); {
	case a == b && ab:
		t.Errorf("%v supersedes itself", a)
	case a != b && ab && ba:
		t.Errorf("%v and %v supersede each other", a, b)
	case ab:
		for _, c := range ids {
			if c.Addr() == a.Addr() && b.Supersedes(c) && !a.Supersedes(c) {
				t.Errorf("%v supersedes %v, that supersedes %v, but the first not the last", a, b, c)
			} else if c.Addr() == a.Addr() && !a.Supersedes(c) && !c.Supersedes(b) {
				t.Errorf("%v supersedes %v, so %v must be older than the first or newer than the second, but is neither of these", a, b, c)
			}
		}
	}
}
