package catalog

import (
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/describe"
)

// Restarting returns the offers that stay in answers because their agents have left only for a restart.
func Restarting(members []selkie.Member) (kept []Offer) {
	moves := sync.OnceValue(func() map[string]string { return describe.Moves(members) })
	for _, m := range members {
		if !describe.IsRestarting(m) || moves()[m.Addr().String()] != "" {
			continue
		}
		for s := range m.Services() {
			if describe.IsKept(m, s) {
				kept = append(kept, Offer{s, m})
			}
		}
	}
	return kept
}
