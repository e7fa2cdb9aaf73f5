package releases

import (
	"maps"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These tests check that the maps of one cluster merge across releases, and that those of a machine
// which has moved stay outside.

func TestClusterThatIsUpgradedApartNeedsNoOperator(t *testing.T) {
	t.Parallel()
	for name, apart := range map[string]struct{ begin, end func(*Agent) }{
		"killed": {
			begin: func(a *Agent) {
				a.awaitReady()
				a.Kill()
			},
			end: func(a *Agent) { a.Start(Current) },
		},
		"paused": { // Beside a paused seed, an agent takes writes but does not become ready.
			begin: func(a *Agent) { a.process.Signal(syscall.SIGSTOP) },
			end:   func(a *Agent) { a.process.Signal(syscall.SIGCONT) },
		},
	} {
		withEachKindOfDirectory(t, name, func(_ *testing.T, s site) {
			agents := s.addMachines(3)
			s.startTogether(Latest, agents...)
			want := entries{}
			for _, a := range agents {
				want.set(agents[0], a.Name, "old")
			}
			// The oldest write of each member is overwritten after that member has stopped.
			for i, a := range agents {
				want.await(a)
				a.Stop()
				if i+1 < len(agents) {
					want.set(agents[i+1], a.Name, "new")
				}
			}

			for _, a := range agents {
				a.Start(Current)
				want.set(a, "alone on "+a.Name, "yes")
				apart.begin(a)
			}
			for _, a := range agents {
				apart.end(a)
			}
			s.wantOneCluster(want)
		})
	}
}

func TestNewClusterIsRolledBackAndUpgradedAgain(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][]int{"from the first member": {0, 1, 2}, "from the last member": {2, 1, 0}} {
		withEachKindOfDirectory(t, name, func(_ *testing.T, s site) {
			agents := s.addMachines(3)
			want := entries{}
			agents[0].Start(Current)
			agents[0].awaitReady()
			want.set(agents[0], "founded", "yes")
			for _, a := range agents[1:] {
				a.setSeeds(agents[0])
				a.Start(Current)
			}
			s.wantOneCluster(want)

			for _, v := range []*Version{Latest, Current} {
				for _, i := range order {
					agents[i].Replace(v)
					s.wantOneCluster(want)
				}
			}
		})
	}
}

// In a rolling restart, the other members would make up for entries that a file has lost.
func TestLastMemberKeepsItsEntriesThroughARollback(t *testing.T) {
	t.Parallel()
	withEachKindOfDirectory(t, "alone", func(_ *testing.T, s site) {
		agents := s.addMachines(2)
		s.startTogether(Current, agents...)
		want := entries{}
		s.wantOneCluster(want)
		agents[1].Stop()
		for _, v := range []*Version{Latest, Current} {
			agents[0].Replace(v)
			want.await(agents[0])
			want.set(agents[0], v.Name, "yes")
		}
		agents[1].Start(Current)
		s.wantOneCluster(want)
	})
}

func TestMemberIsRolledBackWhileItsOnlyKeyIsOverwritten(t *testing.T) {
	t.Parallel()
	withEachKindOfDirectory(t, "one key", func(_ *testing.T, s site) {
		agents := s.addMachines(2)
		s.startTogether(Current, agents...)
		want := entries{}
		want.set(agents[0], "k", "old")
		want.await(agents...)
		agents[1].Stop()
		want.set(agents[0], "k", "new")
		agents[1].Start(Latest)
		s.wantOneCluster(want)
	})
}

func TestOlderNewcomerJoinsALoneAgent(t *testing.T) {
	t.Parallel()
	for name, join := range map[string]func(newcomer, lone *Agent){
		"by seed": func(newcomer, lone *Agent) {
			newcomer.setSeeds(lone)
			newcomer.Start(Latest)
		},
		"by command": func(newcomer, lone *Agent) {
			newcomer.Start(Latest)
			Latest.Run(newcomer.t, "join", "--admin", newcomer.Admin(), "--timeout=1m", lone.Addr)
		},
		"by command of the lone agent": func(newcomer, lone *Agent) {
			newcomer.Start(Latest)
			Current.Run(lone.t, "join", "--admin", lone.Admin(), "--timeout=1m", newcomer.Addr)
		},
	} {
		withEachKindOfDirectory(t, name, func(_ *testing.T, s site) {
			agents := s.addMachines(2)
			lone, newcomer := agents[0], agents[1]
			want := entries{}
			lone.Start(Current)
			lone.awaitReady()
			want.set(lone, "k", "v")
			join(newcomer, lone)
			s.wantOneCluster(want)
		})
	}
}

// A trial is a machine that has had maps of its own, and the cluster to which it moves. The
// machine's value for their common key is the later one, so it would win a merge.
type trial struct {
	machine *Agent
	cluster []*Agent

	ofMachine, ofCluster entries
}

// newTrial returns a trial whose machine has stopped, and whose cluster runs.
func newTrial(s site, ofMachine, ofCluster *Version) trial {
	tr := trial{cluster: s.addMachines(2), machine: s.addMachines(1)[0], ofMachine: entries{}, ofCluster: entries{}}
	s.startTogether(ofCluster, tr.cluster...)
	tr.ofCluster.set(tr.cluster[0], "common", "production")
	tr.ofCluster.set(tr.cluster[1], "only in production", "yes")
	tr.ofCluster.await(tr.cluster...)

	tr.machine.Start(ofMachine)
	tr.machine.awaitReady()
	tr.ofMachine.set(tr.machine, "common", "trial")
	tr.ofMachine.set(tr.machine, "only in the trial", "yes")
	tr.machine.Stop()
	return tr
}

// move starts the machine with the seeds of the cluster, and checks that their maps stay apart.
func (tr trial) move(t *testing.T) {
	t.Helper()
	tr.machine.setSeeds(tr.cluster...)
	tr.machine.Start(Current)
	tr.machine.awaitUnrelated(true)
	tr.ofCluster.set(tr.cluster[0], "after the move", "yes")
	time.Sleep(3 * time.Second) // No event shows that nothing has passed.
	for _, a := range tr.cluster {
		assert.Must(t, tr.ofCluster.check(a))
		assert.Must(t, a.Get("/readyz", nil))
	}
	assert.Equal(t, "the machine is ready", tr.machine.Get("/readyz", nil) == nil, false)
	assert.Equal(t, "the backups before a choice", tr.machine.filesNamed("maps.aside"), nil)
}

// takeMaps checks that the machine can give up its entries, and keeps a backup.
func (tr trial) takeMaps(t *testing.T, s site) {
	t.Helper()
	Current.Run(t, "join", "--admin", tr.machine.Admin(), "--timeout=1m", "--take-maps", tr.cluster[0].Addr)
	backups := tr.machine.filesNamed("maps.aside")
	assert.Equal(t, "the number of backups", len(backups), 1)
	assert.Must(t, os.Remove(backups[0]))
	s.wantOneCluster(tr.ofCluster)
}

// merge checks that the machine still has its entries, and can merge them.
func (tr trial) merge(t *testing.T, s site) {
	t.Helper()
	Current.Run(t, "join", "--admin", tr.machine.Admin(), "--timeout=1m", "--force", tr.cluster[0].Addr)
	maps.Copy(tr.ofCluster, tr.ofMachine)
	s.wantOneCluster(tr.ofCluster)
}

var endsOfATrial = map[string]func(trial, *testing.T, site){"take-maps": trial.takeMaps, "force": trial.merge}

func TestNewTrialOverwritesNothingInAnOlderCluster(t *testing.T) {
	t.Parallel()
	for name, end := range endsOfATrial {
		withEachKindOfDirectory(t, name, func(t *testing.T, s site) {
			tr := newTrial(s, Current, Latest)
			tr.move(t)
			end(tr, t, s)
		})
	}
}

func TestOlderTrialOverwritesNothingInANewCluster(t *testing.T) {
	t.Parallel()
	withEachKindOfDirectory(t, "upgraded by the move", func(t *testing.T, s site) {
		tr := newTrial(s, Latest, Current)
		tr.move(t)
		tr.takeMaps(t, s)
	})
	withEachKindOfDirectory(t, "upgraded before the move", func(t *testing.T, s site) {
		tr := newTrial(s, Latest, Current)
		tr.machine.Start(Current)
		tr.ofMachine.await(tr.machine)
		tr.machine.Stop()
		tr.move(t)
		tr.merge(t, s)
	})
}

// One member of an experiment of two gets the seeds of an older cluster. The other keeps its
// settings, so it does not compare its maps, and must not reach the cluster through the first.
func TestExperimentOfTwoOverwritesNothingInAnOlderCluster(t *testing.T) {
	t.Parallel()
	for _, v := range []*Version{Latest, Current} {
		withEachKindOfDirectory(t, v.Name, func(t *testing.T, s site) {
			tr := trial{cluster: s.addMachines(2), ofCluster: entries{}, ofMachine: entries{}}
			s.startTogether(Latest, tr.cluster...)
			tr.ofCluster.set(tr.cluster[0], "common", "production")
			tr.ofCluster.await(tr.cluster...)

			experiment := s.addMachines(2)
			for _, a := range experiment {
				a.setSeeds(experiment[0])
				a.Start(v)
				a.awaitReady()
			}
			tr.ofMachine.set(experiment[0], "common", "trial")
			tr.ofMachine.await(experiment...)
			for _, a := range slices.Backward(experiment) {
				a.Stop()
			}
			tr.machine = experiment[0]
			tr.machine.setSeeds(tr.cluster...)
			for _, a := range experiment {
				a.Start(Current)
			}
			tr.machine.awaitUnrelated(true)
			time.Sleep(3 * time.Second) // No event shows that nothing has passed.
			for _, a := range tr.cluster {
				assert.Must(t, tr.ofCluster.check(a))
			}
		})
	}
}
