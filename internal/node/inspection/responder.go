// Package inspection answers what other members ask about a node. Package inspect has the questions
// and the formats of their answers.
//
// [Responder.Take] does not wait, so it may run on the loop. The answers are made on goroutines of
// their own.
package inspection

import (
	"context"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// A Config connects a [Responder] to its node. Its functions are not called on the loop, except Go.
type Config struct {
	Env         *loop.Env
	Credentials *identity.Credentials
	Problems    *problem.List
	Transport   tcplink.Transport // Transport is nil unless the datagrams travel over connections.
	Version     func() string
	// Go runs a function on a goroutine of the node, with a context that ends when that closes.
	Go      func(func(context.Context))
	Members func() *view.View
	Ping    func(context.Context, swim.ID) (time.Duration, error)
	// Try tests the paths to a member, beside that of small datagrams.
	Try func(swim.ID) inspect.Paths
	// AreConnectionsScarce reports whether the node cannot connect to all of so many other members.
	AreConnectionsScarce func(others int) bool
}

// maxRunning is how many requests are answered at the same time.
const maxRunning = 16

// A Responder answers the requests of package inspect.
type Responder struct {
	cfg     Config
	running chan struct{} // This semaphore limits the answers that are made at once.
}

// NewResponder returns the Responder of a node.
func NewResponder(cfg Config) *Responder {
	return &Responder{cfg: cfg, running: make(chan struct{}, maxRunning)}
}

// Take answers a request in the background. It returns false if too many are running.
func (r *Responder) Take(m delivery.Message) bool {
	select {
	case r.running <- struct{}{}:
	default:
		return false
	}
	r.cfg.Go(func(ctx context.Context) {
		defer func() { <-r.running }()
		answer, err := r.describe(m.From).Answer(ctx, m.Payload)
		if err == nil {
			err = m.Request.Respond(answer)
		}
		if err != nil {
			r.cfg.Env.LogDropped(m.Request.Refuse(err.Error()))
		}
	})
	return true
}

// describe returns the present state of the node, for a member that asks.
func (r *Responder) describe(asker swim.ID) inspect.Node {
	members := r.cfg.Members()
	about := inspect.Node{Version: r.cfg.Version(), Self: members.Self().ID, Ping: r.cfg.Ping, Try: r.cfg.Try, Access: r.access}
	for _, p := range r.cfg.Problems.Current(time.Now()) {
		about.Problems = append(about.Problems, p.Kind)
	}
	about.IsAsker = asker == about.Self
	about.Zones = make(map[swim.ID]string)
	peers := 0
	for m := range members.All() {
		about.Members = append(about.Members, swim.Member[swim.ID]{ID: m.ID, State: m.State})
		if zone, hasZone := m.Tag("zone"); hasZone {
			about.Zones[m.ID] = zone
		}
		if m.IsPeer() {
			peers++
		}
	}
	about.SavesConnections = r.cfg.AreConnectionsScarce(peers)
	return about
}

// access reports which encryption keys and certificates the node accepts and, if chain is not
// empty, whether it would accept that certificate chain. It waits for the loop.
func (r *Responder) access(chain []byte) (a inspect.Access, err error) {
	err = r.cfg.Env.Do(func() { a.Keys, a.Retired = r.cfg.Credentials.KeyNames(), r.cfg.Credentials.Retired() })
	a.Absent = r.absent()
	if r.cfg.Transport != nil {
		a.IsTLS = r.cfg.Transport.Status().Kind == tcplink.TLS
		a.Trust = r.cfg.Transport.Trust()
	}
	if len(a.Keys) == 0 && !a.IsTLS {
		a.Keys = []string{nokey.Name}
	}
	if len(chain) > 0 && a.IsTLS {
		a.Verdict = r.cfg.Transport.Examine(chain)
	}
	return a, err
}

// absent returns the members that are down, and then those that have left, up to the limit of an
// answer.
func (r *Responder) absent() (absent []inspect.Absent) {
	for _, state := range []swim.State{swim.Down, swim.Left} {
		for m := range r.cfg.Members().All() {
			if m.State == state && len(absent) < inspect.MaxAbsent {
				name := fmt.Sprintf("%.256s", m.Name())
				absent = append(absent, inspect.Absent{Name: name, Addr: m.Addr(), HasLeft: state == swim.Left})
			}
		}
	}
	return absent
}
