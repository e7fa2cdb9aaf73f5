package releases

import (
	"slices"
	"syscall"
)

// changedByProbes names the answers that change while an agent probes the dead members of its saved
// state, in a random order and for a time that depends on its load.
var changedByProbes = []string{
	"GET /api/v1/members",
	"GET /api/v1/health",
	"selkie map set w k v --sync --timeout 30s",
}

// situations has the situations in which the agents of two versions must give the same answers.
// Each function brings its situation about, and asks the first agent at the moments that matter.
var situations = map[string]func(*scene){
	"single": func(s *scene) {
		s.addAgents(1)
		s.startAndAsk()
	},
	"single restarted": func(s *scene) {
		s.formCluster(1)
		s.stop(0)
		s.startAndAsk()
	},
	"first of three": func(s *scene) {
		s.addAgents(3)
		s.startAndAsk()
	},
	"first beside silent seeds": func(s *scene) {
		s.addAgents(3)
		s.unplug(1, 2)
		s.startAndAsk()
	},
	"healthy": func(s *scene) {
		s.formCluster(3)
		s.askLater()
	},
	"restarted": func(s *scene) {
		s.formCluster(3)
		s.restart(0)
		s.cluster.AwaitAlive()
		s.ask("once ready", commonQuestions)
		s.askLater()
	},
	"others left": func(s *scene) {
		s.formCluster(3)
		s.stop(1, 2)
		s.awaitState("left", 1, 2)
		s.ask("once listed", commonQuestions)
		s.askLater()
	},
	"others killed": func(s *scene) {
		s.formCluster(3)
		// If both died at once, it would be a race whether each is proven gone or merely silent.
		for _, i := range []int{1, 2} {
			s.kill(i)
			s.awaitState("down", i)
		}
		s.askLater()
	},
	"others silent": func(s *scene) {
		s.formCluster(3)
		s.unplug(1, 2)
		s.awaitState("down", 1, 2)
		s.askLater()
	},
	"first after a shutdown": func(s *scene) {
		s.formCluster(3)
		s.stop(0, 1, 2)
		s.startAndAsk(changedByProbes...)
	},
	"last after a shutdown": func(s *scene) {
		s.formCluster(3)
		s.stop(2, 1)
		s.awaitState("left", 1, 2)
		s.stop(0)
		s.startAndAsk()
	},
	"first after a power cut": func(s *scene) {
		s.formCluster(3)
		s.kill(0, 1, 2)
		s.unplug(1, 2)
		s.startAndAsk(changedByProbes...)
	},
	"strict after a power cut": func(s *scene) {
		s.formCluster(3)
		s.kill(0, 1, 2)
		s.unplug(1, 2)
		s.agent(0).flags = append(s.agent(0).flags, "--strict-bootstrap")
		s.startAndAsk(changedByProbes...)
	},
	"survivor of two restarted": func(s *scene) {
		s.formCluster(2)
		s.unplug(1)
		s.awaitState("down", 1)
		s.stop(0)
		s.startAndAsk(changedByProbes...)
	},
	"leased service": leaseThroughRestartAndDrain,
}

// leaseThroughRestartAndDrain follows a lease with a service. The first agent is the only voter,
// the second has the holder, and the third has a standby.
func leaseThroughRestartAndDrain(s *scene) {
	const holder, standby = 1, 2
	s.formCluster(3, "--voters=agent0", "--lease-ttl=30s") // The lease outlasts a slow restart.

	first := s.lead(holder)
	s.awaitEndpoint("primary", holder)
	second := s.lead(standby)
	s.awaitOutput(second, "waiting")
	jobs := []question{jobQuestion("first", first), jobQuestion("second", second)}
	questions := slices.Concat(leaseQuestions, jobs)
	s.ask("held", questions)

	s.restart(holder)
	s.cluster.AwaitAlive()
	s.awaitEndpoint("primary", holder)
	s.ask("restarted", questions)

	s.run(holder, "drain")
	s.awaitEndpoint("primary", standby)
	s.ask("drained", questions)

	s.run(holder, "resume")
	s.awaitEndpoint("s1", holder) // Until then, the health report warns of this service.
	second.Signal(syscall.SIGTERM)
	second.Wait()
	s.awaitEndpoint("primary", nobody)
	s.ask("released", questions)
}
