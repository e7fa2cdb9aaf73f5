package keeping

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// This file checks clusters that have or had members without their disks (rules K1 to K3).

// clusterOfDisklessFounder starts three members with disks, which join a member without one.
func (w *world) clusterOfDisklessFounder(options ...option) []*member {
	all := []*member{w.start(3, options...)}
	for i := range 3 {
		all = append(all, w.start(i, append(options, w.ownDisk, seeds(0, 1, 2, 3))...))
	}
	time.Sleep(15 * time.Second)
	all[0].setRate("100")
	time.Sleep(15 * time.Second)
	all[0].leave()
	return all[1:]
}

func TestAnExperimentWithAMemberWithoutDiskStaysOutOfACluster(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.clusterOfDisklessFounder()
		agent := w.start(5, w.home(5))
		program := w.start(6, seeds(5))
		assert.Must(t, program.WaitReady(t.Context()))
		agent.setRate("1")
		time.Sleep(15 * time.Second)
		program.leave()
		agent.leave()
		wantSetAside(t, w.start(5, w.home(5), seeds(0)), cluster...)
	})
}

func TestWritesUnderTheSeedsOfAnotherSiteStayOutOfACluster(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.cluster(2, seeds(0), w.ownDisk)
		w.cutOff(9)
		lost := w.start(5, w.home(5), seeds(9))
		lost.setRate("1")
		time.Sleep(15 * time.Second)
		lost.kill()
		wantSetAside(t, w.start(5, w.home(5), seeds(0)), cluster...)
	})
}

// The other members have no disks, so they lose the maps when they get the new key.
func TestAMemberThatHasMissedAChangeOfKeysKnowsItsFormerMembers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		key := nodetest.WithKeys(selkie.NewKey())
		others := w.cluster(2, key, seeds(0, 1))
		away := w.start(2, key, w.ownDisk, seeds(0, 1))
		time.Sleep(15 * time.Second)
		away.leave()
		stopAll(others)

		key = nodetest.WithKeys(selkie.NewKey())
		others = []*member{w.start(0, key, seeds(0, 1)), w.start(1, key, seeds(0, 1))}
		time.Sleep(15 * time.Second)
		others[0].setRate("200")
		time.Sleep(15 * time.Second)
		away = w.start(2, key, w.ownDisk, seeds(0, 1))
		time.Sleep(15 * time.Second)
		wantOneCluster(t, "200", append(others, away)...)
	})
}

func TestMembersWithTheDataAreReadyBesideAWipedOneThatHasWritten(t *testing.T) {
	for name, list := range map[string]option{"all are seeds": seeds(0, 1, 2), "it is the seed": seeds(0)} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				for _, m := range w.cluster(3, list, w.ownDisk) {
					m.kill()
				}
				wiped := w.start(0, list, w.disk(9))
				wiped.add("new")
				time.Sleep(time.Minute)
				rest := []*member{w.start(1, list, w.ownDisk), w.start(2, list, w.ownDisk)}
				time.Sleep(20 * time.Second)
				wantRate(t, "100", rest...)
				wantAllKept(t, "100", 2, append(rest, wiped)...)
			})
		})
	}
}

func TestAProgramThatWaitsInJoinStartsNoCluster(t *testing.T) {
	seed := addr(0).String()
	for name, wait := range map[string]func(*world, *member) *member{
		"one call": func(_ *world, m *member) *member { return m },
		"repeated calls": func(w *world, m *member) *member {
			for range 10 {
				assert.Equal(w.t, "the call fails", m.Join(w.within(3*time.Second), seed) != nil, true)
				time.Sleep(time.Second)
			}
			return m
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.cluster(1, w.ownDisk)[0].leave()
				program := w.start(5, w.ownDisk)
				program.setRate("200")
				program = wait(w, program)
				joined := make(chan error)
				go func() { joined <- program.Join(w.within(time.Minute), seed) }()
				time.Sleep(15 * time.Second)
				first := w.start(0, w.ownDisk)
				assert.Must(t, <-joined)
				time.Sleep(5 * time.Second)
				wantOneCluster(t, "200", first, program)
			})
		})
	}
}

func TestAnExperimentStaysApartThroughRestartsWithAnySeeds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cluster := w.clusterOfDisklessFounder()
		w.start(6, seeds(5))
		w.experiment(5, w.home(5))
		w.cutOff(6)
		for _, list := range []option{seeds(0), seeds(0), seeds(), seeds(1)} {
			moved := w.start(5, w.home(5), list)
			time.Sleep(30 * time.Second)
			wantRate(t, "100", cluster...)
			moved.kill()
		}
	})
}
