package tables

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// This file has the faults of each weather.

func (w *world) disturb() {
	switch w.weather {
	case planned:
		if w.random.IntN(3) == 0 { // The changes happen beside a machine that has died before.
			w.anyHost().CutPower()
			w.awaitRest()
			w.history.forgetErrors()
		}
		for range 10 {
			w.change()
		}
	case single:
		for range 4 {
			undo := w.fault(true)
			w.pause(30 * time.Second)
			undo()
			w.awaitRest()
		}
	case deployed:
		for range 4 {
			[]func(){w.addBadRelease, w.replaceWithoutLeave}[w.random.IntN(2)]()
			time.Sleep(retirementTime)
			w.awaitRest()
		}
	case shaken:
		w.Shake(w.seed, 90*time.Second)
	case split:
		for range 2 {
			hosts := w.runningHosts()
			w.random.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
			w.Partition(hosts[:2]...)
			time.Sleep(time.Duration(w.random.Int64N(int64(45 * time.Second))))
			w.Heal()
			w.pause(20 * time.Second)
		}
	default:
		for range 3 {
			undos := []func(){w.fault(false)}
			w.pause(15 * time.Second)
			undos = append(undos, w.fault(false))
			w.pause(50 * time.Second)
			w.random.Shuffle(len(undos), func(i, j int) { undos[i], undos[j] = undos[j], undos[i] })
			for _, undo := range undos {
				undo()
				w.pause(5 * time.Second)
			}
			w.awaitRest()
		}
	}
}

// retirementTime is enough for a majority to retire a silent host, even by a slow clock.
const retirementTime = 30 * time.Second

// addBadRelease starts some hosts, which soon leave or crash together. Those that crash are a
// minority, or the table would wait for them.
func (w *world) addBadRelease() {
	crashes, count := w.random.IntN(2) == 0, 1+w.random.IntN(3)
	if crashes {
		count = min(count, len(w.runningHosts())-1)
	}
	var newcomers []*member
	for range count {
		newcomers = append(newcomers, w.Add())
	}
	w.pause(5 * time.Second)
	var leaving sync.WaitGroup
	for _, m := range newcomers {
		if p := m.Program(); !crashes {
			leaving.Go(func() { _ = p.Shutdown(context.Background()) }) // The history shows what is lost.
		}
	}
	leaving.Wait()
	for _, m := range newcomers {
		m.Kill()
	}
}

// replaceWithoutLeave starts a host, and lets another one vanish for good once that is ready.
func (w *world) replaceWithoutLeave() {
	old := w.anyHost()
	newcomer := w.Add().Program().table
	ctx, cancel := context.WithTimeout(context.Background(), 2*retirementTime)
	defer cancel()
	assert.Must(w.t, newcomer.WaitReady(ctx))
	old.CutPower()
}

// pause waits for up to some time, and more often for a short one.
func (w *world) pause(longest time.Duration) {
	share := w.random.Float64()
	time.Sleep(time.Duration(share * share * float64(longest)))
}

func (w *world) anyHost() *member {
	hosts := w.runningHosts()
	return hosts[w.random.IntN(len(hosts))]
}

// change adds, stops or restarts a host, and does not wait for the table.
func (w *world) change() {
	switch choice := w.random.IntN(3); {
	case choice == 0 && len(w.runningHosts()) > 1:
		w.anyHost().Stop()
	case choice == 1 && len(w.runningHosts()) > 1:
		w.anyHost().Restart()
	default:
		w.Add()
	}
	w.AwaitAgreement()
	w.pause(2 * time.Second)
}

// fault begins a fault, and returns what ends it. A harmless one leaves a copy of each part within
// reach of the majority.
func (w *world) fault(isHarmless bool) (undo func()) {
	if len(w.runningHosts()) == 0 {
		return func() {}
	}
	victims := []*member{w.anyHost()}
	switch {
	case w.random.IntN(3) > 0:
	case w.zones > 1:
		zone := w.zoneOf(victims[0].Name())
		victims = slices.DeleteFunc(w.runningHosts(), func(m *member) bool { return w.zoneOf(m.Name()) != zone })
	case !isHarmless && len(w.runningHosts()) >= 4:
		victims = slices.Compact(append(victims, w.anyHost()))
	}
	if isHarmless && 2*len(victims) >= len(w.runningHosts()) {
		victims = victims[:1] // Half of the hosts may win the tie, without a copy of some parts.
	}
	toAll := func(f func(*member)) func() {
		return func() {
			for _, m := range victims {
				f(m)
			}
		}
	}
	switch w.random.IntN(11) {
	case 0:
		toAll((*member).Kill)()
		return toAll((*member).Restart)
	case 1:
		toAll((*member).CutPower)()
		return toAll((*member).Restart)
	case 2:
		victims[0].Stop()
		return victims[0].Restart
	case 3:
		length := time.Duration(w.random.Int64N(int64(40 * time.Second)))
		toAll(func(m *member) { m.Freeze(length) })()
		return func() {}
	case 4, 5:
		w.Partition(victims...)
	case 6:
		others := slices.DeleteFunc(w.Members(), func(m *member) bool { return m == victims[0] })
		cut := []func(a, b *member){w.Cut, w.CutOneWay}[w.random.IntN(2)]
		cut(victims[0], others[w.random.IntN(len(others))])
	case 7, 8: // The victims run on behind proxies that have crashed.
		var undos []func()
		for _, m := range victims {
			w.Logf("%s refuses connections", m.Name())
			undos = append(undos, nodetest.Refuse(simnet.Of(w.cluster), m.Node().Self().Addr().Addr()))
		}
		return func() {
			w.Logf("the refusals end")
			for _, undo := range undos {
				undo()
			}
		}
	case 9:
		w.SetLoss(0.2 * w.random.Float64())
	default:
		delay := time.Duration(w.random.Int64N(int64(700 * time.Millisecond)))
		w.SetLatency(delay, delay)
		return func() { w.SetLatency(time.Millisecond, time.Millisecond) }
	}
	return w.Heal
}
