package leader

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// A judge knows the true time, and sees every holder. It finds valid leases that overlap, and
// tokens that fall.
type judge struct {
	mu       sync.Mutex
	tenures  map[string][]*tenure // by lease, in the order of their beginning
	findings []string
}

// A tenure is one holder's use of a lease.
type tenure struct {
	member    *member
	token     uint64
	remaining func() time.Duration // by the holder's clock
	resign    func()
	frozen    time.Time // if it is not zero, the true time until which the holder would trust its lease
}

func newJudge() *judge { return &judge{tenures: map[string][]*tenure{}} }

func (t *tenure) isValid() bool {
	if !t.frozen.IsZero() {
		return time.Now().Before(t.frozen)
	}
	return t.remaining() > 0
}

func (j *judge) begin(lease string, t *tenure) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, earlier := range j.tenures[lease] {
		if earlier.isValid() {
			j.findings = append(j.findings, fmt.Sprintf("%s and %s both hold %s", earlier.member.name, t.member.name, lease))
		}
		// A holder in another process may take up its own grant again, if nobody else has had one
		// since.
		if t.token < earlier.token || t.token == earlier.token && t.member != earlier.member || t.token >= 1<<53 {
			j.findings = append(j.findings, fmt.Sprintf("the token of %s went from %d to %d", lease, earlier.token, t.token))
		}
	}
	j.tenures[lease] = append(j.tenures[lease], t)
}

func (j *judge) freeze(m *member) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, tenures := range j.tenures {
		for _, t := range tenures {
			if t.member == m && t.frozen.IsZero() {
				t.frozen = time.Now().Add(time.Duration(float64(t.remaining()) / m.rate))
			}
		}
	}
}

// holder returns the tenure of a running holder, or nil.
func (j *judge) holder(lease string) *tenure {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.tenures[lease] {
		if t.frozen.IsZero() && t.isValid() {
			return t
		}
	}
	return nil
}

func (j *judge) grants(lease string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.tenures[lease])
}

func (j *judge) verdict() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.findings[:min(len(j.findings), 3)], "; ")
}

// contend makes the process stand for a lease with Lead, again and again.
func (m *member) contend(lease string) {
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		for ok := true; ok; ok = sleep(ctx, time.Second, nil) {
			group.Lead(ctx, lease, func(ctx context.Context, l *Lease) error {
				ctx, resign := context.WithCancel(ctx)
				defer resign()
				m.world.judge.begin(lease, &tenure{member: m, token: l.Token(), remaining: l.remaining, resign: resign})
				if m.world.offers {
					l.Offer(selkie.Service{Name: lease, Addr: netip.AddrPortFrom(netip.Addr{}, 80)})
				}
				<-ctx.Done()
				return nil
			})
		}
	})
}

// contendRemotely makes the process stand for a lease as a client of TryAcquire would. When it
// resigns, it neither releases nor renews the lease, and asks for it again just when it expires. It
// ignores an eviction for as long as it may.
func (m *member) contendRemotely(name string) {
	ctx, group := m.ctx, m.group
	m.tasks.Go(func() {
		holder, c := WithSecret(m.name, fmt.Sprint(time.Now().UnixNano())), group.client
		lease := &Lease{ended: make(chan struct{})}
		close(lease.ended)
		for pause := time.Duration(0); sleep(ctx, pause, nil); {
			if lease.token != 0 && !lease.Valid() {
				sleep(ctx, c.timing.ttl-c.machine.since(lease.renewed), nil)
			}
			sent := c.machine.instant()
			grant, err := group.TryAcquire(ctx, name, holder)
			pause = c.timing.renewal()
			switch {
			case err != nil:
			case grant.Token == lease.token && lease.Valid():
				lease.extend(sent)
			default:
				lease.end()
				next := &Lease{token: grant.Token, machine: c.machine, timing: c.timing, renewed: sent, ended: make(chan struct{})}
				if lease = next; next.Valid() {
					m.world.judge.begin(name, &tenure{member: m, token: next.token, remaining: next.remaining, resign: func() { next.end() }})
				}
			}
		}
	})
}
