package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// payloadVersions is a payload handler. A payload has the form "name=version", and can
// have more text after a space. The handler spreads payloads with a newer version.
type payloadVersions map[string]uint64

// maxPayloadNames limits the names that a handler remembers, because damaged packets can
// contain new ones.
const maxPayloadNames = 1024

var errPayload = errors.New("sim: not a payload of name=version")

// Receive implements [swim.BroadcastHandler].
func (n payloadVersions) Receive(item []byte, _ ID) (swim.Key, bool, error) {
	said, _, _ := strings.Cut(string(item), " ")
	name, number, ok := strings.Cut(said, "=")
	version, err := strconv.ParseUint(number, 10, 64)
	last, known := n[name]
	if !ok || err != nil || !known && len(n) >= maxPayloadNames {
		return swim.Key{}, false, errPayload
	}
	if known && version <= last {
		return swim.Key{}, false, nil
	}
	n[name] = version
	return swim.Key{Name: name, Version: version}, true, nil
}

// Wants implements [swim.BroadcastHandler].
func (n payloadVersions) Wants(swim.Member[ID]) bool { return true }

func (p nodeFault) broadcast(r *PlanRun) func() {
	broadcasts := &r.stateOf(p.n).broadcasts
	*broadcasts++
	item := fmt.Appendf(nil, "%d.%d=%d ", p.n.number, p.rng.below(4), *broadcasts)
	for len(item) < int(min(p.f.Amount, 1<<16)) {
		item = append(item, '.')
	}
	p.n.Do(func(c *Core, rt swim.Runtime[ID]) error {
		isQueued, err := c.AddBroadcast(item, rt)
		if err == nil && !isQueued && r.World.ported && r.plan.honest() {
			r.World.oracle.broken("S45", p.n, p.n.number, "drops the new payload %.20q", item)
		}
		return err
	})
	return nil
}

func (p nodeFault) metadata(*PlanRun) func() {
	p.n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SetMetadata(c.Self().Metadata+1, rt) })
	return nil
}

func (p nodeFault) configure(r *PlanRun) func() {
	if p.f.Config == nil {
		return nil
	}
	set := func(cfg swim.Config) {
		cfg = r.plan.Wire.config(cfg, p.n.number)
		cfg.Notify.Updated = true        // for the owner
		cfg.HoldStreams = p.n.streams.on // the driver decides that
		p.n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Configure(cfg, rt) })
	}
	set(*p.f.Config)
	return func() { set(r.World.profile.Config) }
}

func (p nodeFault) join(r *PlanRun) func() {
	if p.n.core != nil {
		return nil
	}
	if p.f.To != nil {
		p.n.Seeds = p.f.To
	}
	r.World.After(p.rng.duration(0, p.lasts), func() {
		if p.n.core == nil && !r.healed {
			r.startProcess(p.n, Boot{})
		}
	})
	return nil
}

func (p nodeFault) leave(r *PlanRun) func() {
	n, epoch := p.n, p.n.epoch
	n.Do((*Core).Leave)
	var back func()
	if p.f.Amount > 0 {
		r.World.After(time.Duration(p.f.Amount), func() {
			if n.running && n.epoch == epoch && !r.healed {
				back = r.stopProcess(n, fresh)
			}
		})
	}
	if p.lasts == 0 {
		return nil
	}
	return func() {
		switch {
		case back != nil:
			back()
		case n.epoch == epoch:
			r.startProcess(n, Boot{})
		}
	}
}

func (p nodeFault) rejoin(*PlanRun) func() {
	n, epoch := p.n, p.n.epoch
	n.Do((*Core).Leave)
	return func() {
		if n.epoch == epoch {
			n.renew(1)
		}
	}
}

// renew gives a process a later identity.
func (n *Node) renew(by uint32) {
	next := ID{n.number, ID{Life: n.latestLife()}.rank() + by}
	n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.ChangeIdentity(next, rt) })
}

// misuse calls a random input of a core. At the end of the fault, a member that has left
// returns.
func (p nodeFault) misuse(r *PlanRun) func() {
	n, w := p.n, r.World
	n.misuse(p.rng, w.nodes[p.rng.below(len(w.nodes))])
	return func() {
		if n.running && n.core.Self().State != swim.Alive {
			n.renew(1)
		}
	}
}

func (n *Node) misuse(rng *rng, other *Node) {
	n.world.misused = true
	at := ID{other.number, uint32(rng.below(4))}
	if at == (ID{}) {
		at.Life = 1 // the zero value is not an identity
	}
	if n.core != nil && n.core.Self().State == swim.Down && rng.below(2) == 0 {
		n.Do((*Core).ReuseIdentity) // seldom useful otherwise
		return
	}
	switch rng.below(16) {
	case 0:
		n.Do((*Core).Leave)
	case 1:
		n.renew(uint32(rng.below(3))) // 0 keeps the current identity
	case 2:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.ChangeIdentity(at, rt) })
	case 3:
		n.Do((*Core).ReuseIdentity)
	case 4:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Announce(at, rt) })
	case 5:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SetSeeds([]ID{at, {Node: n.number}, at}, rt) })
	case 6:
		n.Do((*Core).Gossip)
	case 7:
		n.Do((*Core).Broadcast)
	case 8:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error {
			_, err := c.AddBroadcast(randomBytes(rng, 2000), rt)
			return err
		})
	case 9:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.SetMetadata(uint64(rng.below(8)), rt) })
	case 10:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.Configure(invalid(rng, c.Config()), rt) })
	case 11:
		n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.HandleData(randomBytes(rng, 100), rt) })
	case 12:
		event := swim.Timer[ID]{Kind: swim.TimerKind(rng.below(9)), Token: uint32(rng.below(1000)), ID: at}
		n.fireMadeUp(event)
	case 13:
		n.applyOf(other, rng.below(2) == 0)
	case 14:
		n.Start(Boot{Life: n.latestLife()}) // the wall clock stood still
	default:
		n.Pause()
		n.Resume()
		n.Resume()
	}
}

// fireMadeUp hands the core a timer event that it has not submitted. The checks take it as any
// other event, because it may equal an outstanding one by chance.
func (n *Node) fireMadeUp(event swim.Timer[ID]) {
	if !n.running {
		return
	}
	// The checks judge the outcome, so the error does not matter.
	_ = n.call(input{kind: inputTimer, timer: event.Kind}, func(c *Core, rt swim.Runtime[ID]) error {
		n.world.oracle.fired(n, event)
		return c.HandleTimer(event, rt)
	})
}

// applyOf applies the records of another node, each of them twice.
func (n *Node) applyOf(other *Node, tell bool) {
	if other.core == nil || other.Cluster != n.Cluster {
		return
	}
	known := other.Records()
	n.Do(func(c *Core, rt swim.Runtime[ID]) error {
		return c.Apply(slices.Values(append(known, known...)), tell, rt)
	})
}

// invalid returns an invalid configuration.
func invalid(rng *rng, cfg swim.Config) swim.Config {
	switch rng.below(5) {
	case 0:
		cfg.Period = time.Nanosecond
	case 1:
		cfg.RoundTrip = cfg.Period
	case 2:
		cfg.MaxPacket = 64
	case 3:
		cfg.ForgetAfter = cfg.Period / 2
	default:
		cfg.IndirectProbes = 99
	}
	return cfg
}
