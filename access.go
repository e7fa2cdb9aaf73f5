package selkie

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// A RevocationList describes the certificate revocation lists (CRLs) of one issuer that a node applies.
type RevocationList struct {
	Issuer     string    // the distinguished name, cut to 128 characters
	Issued     time.Time // the date of the latest list
	NextUpdate time.Time // when that list is due for an update; zero if it does not say
	Revoked    int       // the number of revoked certificates
	// Digest is a hash of their serial numbers. It is equal on members that have the same revocations.
	Digest string
	// IsKept says that the CA file has lost a list, whose revocations apply only until the program ends.
	IsKept bool
}

// RevocationLists returns the lists in force, sorted by issuer. There are none unless the transport takes its
// certificates from the function Files of package tcp. It does not wait.
func (n *Node) RevocationLists() []RevocationList {
	var lists []RevocationList
	for _, list := range n.connections.trust().Lists {
		lists = append(lists, RevocationList(list))
	}
	return lists
}

// access says whom the node admits, and what it would do with a chain of certificates unless that is empty. It must
// not be called on the loop.
func (n *Node) access(chain []byte) (a inspect.Access, err error) {
	err = n.loop.Do(func() { a.Keys, a.Retired = n.credentials.KeyNames(), n.credentials.Retired() })
	for _, state := range []State{Down, Left} {
		for m := range n.Members() {
			if m.State == state && len(a.Absent) < inspect.MaxAbsent {
				a.Absent = append(a.Absent, inspect.Absent{Name: fmt.Sprintf("%.256s", m.Name()), Addr: m.Addr(), HasLeft: state == Left})
			}
		}
	}
	a.IsTLS, a.Trust = n.connections.status().Kind == tcplink.TLS, n.connections.trust()
	if len(a.Keys) == 0 && !a.IsTLS {
		a.Keys = []string{nokey.Name}
	}
	if len(chain) > 0 && a.IsTLS {
		a.Verdict = n.connections.transport.Examine(chain)
	}
	return a, err
}
