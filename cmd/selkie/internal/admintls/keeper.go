package admintls

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/escape"
)

// pollInterval is the time between two readings of the files. A change counts once two readings
// agree, so that neither a chain nor a pair is judged while it is being written.
const pollInterval = time.Second

// A Keeper has the pair that an agent serves. Any goroutine may call its methods, of which only
// Follow waits for the disk.
type Keeper struct {
	log *slog.Logger

	mu      sync.Mutex
	pair    *Pair
	failure error     // failure says why the files are not in use, or is nil.
	problem string    // problem is the latest result of Problem.
	since   time.Time // since is when there began to be a problem.
}

// NewKeeper returns a keeper that serves a first pair.
func NewKeeper(first *Pair, log *slog.Logger) *Keeper { return &Keeper{pair: first, log: log} }

// Pair returns the pair in use.
func (k *Keeper) Pair() *Pair {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.pair
}

// Certificate returns the pair in use, for a handshake.
func (k *Keeper) Certificate() *tls.Certificate { return &k.Pair().certificate }

// Follow takes over renewals until the context ends. It calls files before each reading. Do not
// wait for it to return, because the disk may hang.
func (k *Keeper) Follow(ctx context.Context, files func() Files) {
	previous := reading{pair: k.Pair()}
	for {
		latest := files().read(previous)
		if latest.pair == previous.pair {
			k.adopt(latest)
		}
		previous = latest
		k.Problem() // This logs a new problem even if nobody asks.
		if chans.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
}

// adopt puts a reading to use, unless it has failed or would replace a valid certificate with an
// invalid one.
func (k *Keeper) adopt(r reading) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.failure = r.err
	if r.err != nil || r.pair.equals(k.pair) {
		return
	}
	if err := r.pair.checkLeaf(); err != nil && k.pair.checkLeaf() == nil {
		k.failure = err
		return
	}
	k.pair = r.pair
	k.log.Info("the certificate of the HTTPS endpoint has changed", "expiry", stamp(k.pair.Expiry()))
}

// Problem returns what is wrong with the pair or its files, or "", and since when. It logs each new
// text.
func (k *Keeper) Problem() (text string, since time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var causes []string
	if trouble := k.pair.Trouble(); trouble != "" {
		causes = append(causes, trouble)
	}
	if k.failure != nil {
		causes = append(causes, fmt.Sprint("the files of the HTTPS endpoint are unusable, so the previous certificate stays in use: ", k.failure))
	}
	text = strings.Join(append(causes, k.pair.Warnings...), "; ")
	if k.problem == "" {
		k.since = time.Now()
	}
	if text != "" && text != k.problem {
		k.log.Warn(escape.Line(text), "problem", api.ProblemAdminCertificate)
	}
	k.problem = text
	return text, k.since
}
