package agent

import (
	"errors"
	"slices"

	"github.com/selkie-go/selkie/internal/input"
)

// This file has the checks that keep the admin token and the metrics token apart. The checks of a
// single file are in socket.ReadTokenFile. The start, a reload and the watchers all use both.

var (
	errSharedToken  = errors.New("the metrics token must differ from the admin token, or it would grant full control")
	errExposedToken = errors.New("the admin token must differ from the current and earlier metrics tokens, or whoever reads the metrics would get full control")
)

const maxMetricsHistory = 64

// A metricsHistory holds the latest metrics tokens that have been in force, oldest first.
// Prometheus still has a token after the agent has replaced it, so comparing the two files alone
// would let a swap give it full control.
type metricsHistory []input.Token

func (h *metricsHistory) add(token input.Token) {
	if token.Value == "" {
		return
	}
	*h = slices.DeleteFunc(*h, func(known input.Token) bool { return known == token })
	if len(*h) == maxMetricsHistory {
		*h = slices.Delete(*h, 0, 1)
	}
	*h = append(*h, token)
}

func (h *metricsHistory) contains(token input.Token) bool {
	return slices.ContainsFunc(*h, func(known input.Token) bool { return tokensOverlap(known, token) })
}

func (h *metricsHistory) checkAdminToken(token input.Token) error {
	if h.contains(token) {
		return errExposedToken
	}
	return nil
}

func checkMetricsToken(token, admin input.Token) error {
	if tokensOverlap(token, admin) {
		return errSharedToken
	}
	return nil
}

// tokensOverlap reports whether a client could send one text that matches both tokens.
func tokensOverlap(a, b input.Token) bool {
	return slices.ContainsFunc([]string{a.Value, a.Also}, func(text string) bool {
		return text != "" && (text == b.Value || text == b.Also)
	})
}
