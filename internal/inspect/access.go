package inspect

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/tcplink"
)

const (
	// AccessQuestion is answered with an [Access]. A certificate and its chain may follow, in DER.
	// Only members with the feature Access may be asked, because others would hand the question to
	// their program.
	AccessQuestion = "\x00selkie access "
	// MaxChain is the most bytes of those certificates.
	MaxChain = 32 << 10
	// MaxAbsent is the most members in [Access.Absent].
	MaxAbsent = 64
)

// Access is the answer to [AccessQuestion], in JSON.
type Access struct {
	// Keys has the IDs of the keys that the member accepts, the primary one first. If it needs
	// neither a key nor a certificate, it has "none".
	Keys []string `json:"keys,omitempty"`
	// Retired has the end of the grace period of each retired key. Those that are not among Keys
	// have ended.
	Retired map[string]time.Time `json:"retired,omitempty"`

	IsTLS   bool            `json:"tls,omitempty"`
	Trust   tcplink.Trust   `json:"trust,omitzero"`
	Verdict tcplink.Verdict `json:"certificate,omitzero"` // on the certificate in the question

	// Absent has members that it lists as down or as having left, the former first. Whoever asks
	// may not know them.
	Absent []Absent `json:"absent,omitempty"`
}

// An Absent is a member that does not run, but may return.
type Absent struct {
	Name    string         `json:"name,omitempty"`
	Addr    netip.AddrPort `json:"addr"`
	HasLeft bool           `json:"left,omitempty"`
}

func (n Node) answerAccess(chain []byte) ([]byte, error) {
	if len(chain) > MaxChain {
		return nil, fmt.Errorf("the certificates have more than %d bytes", MaxChain)
	}
	answer, err := n.Access(chain)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// maxListed bounds each list of an answer, because comparing members takes time in the square of
// their lengths.
const maxListed = 1024

// IsPlausible reports whether an answer says how its member admits others, and is small enough to
// be compared.
func (a Access) IsPlausible() bool {
	return (len(a.Keys) > 0 || a.IsTLS) && max(len(a.Keys), len(a.Trust.CAs), len(a.Trust.Lists)) <= maxListed
}
