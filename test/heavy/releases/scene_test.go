package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// An agent that starts alone changes its answers in its first second and after ten seconds. No
// condition tells of these timers in every version, so the questions are asked well between them.
const (
	earlyFrom  = 2 * time.Second
	earlyUntil = 6 * time.Second
	// settlingTime is longer than every fixed timer that follows a start or a failure.
	settlingTime = 40 * time.Second
)

// turns limits how many scenes start processes at once, so that the early questions are on time.
var turns = make(chan struct{}, 4)

func inTurn(do func()) {
	turns <- struct{}{}
	defer func() { <-turns }()
	do()
}

// A scene is one situation with the agents of one version, on a network of their own.
type scene struct {
	t         *testing.T
	situation string
	version   *Version
	network   *netns.Network
	cluster   *Cluster

	answers table
	wasLate bool // The machine was too slow for the early questions, so the answers are void.
}

func newScene(t *testing.T, situation string, v *Version) *scene {
	return &scene{
		t:         t,
		situation: situation,
		version:   v,
		network:   netns.New(t, 3),
		cluster:   NewCluster(t),
		answers:   make(table),
	}
}

func (s *scene) agent(i int) *Agent { return s.cluster.Agents[i] }

// addAgents adds agents without starting them. All of them are seeds, and agent i offers the
// service "si".
func (s *scene) addAgents(count int, flags ...string) {
	for i := range count {
		a := s.cluster.addStopped(s.version, flags...)
		a.Addr = netns.Host(i).String()
		a.inNetwork = s.network.Ports[i].Do
		a.flags = append(a.flags, "--dns=127.0.0.1:"+dnsPort, fmt.Sprintf("--service=s%d=80", i))
		for seed := range count {
			a.flags = append(a.flags, "--join="+netns.Host(seed).String())
		}
	}
}

// formCluster starts agents and writes k=v to the map m. It returns when the first agent has that
// entry and the services of the others on its disk.
func (s *scene) formCluster(count int, flags ...string) {
	s.addAgents(count, flags...)
	inTurn(func() {
		for _, a := range s.cluster.Agents {
			a.Start(s.version)
		}
	})
	s.cluster.AwaitAlive()
	for _, a := range s.cluster.Agents {
		Eventually(s.t, func() error { return a.Get("/api/v1/maps/none", nil) })
	}
	s.run(0, "map", "set", "m", "k", "v", "--sync", "--timeout=1m")
	for i := 1; i < count; i++ {
		Eventually(s.t, func() error { return s.agent(0).hasSaved(fmt.Sprintf("selkie.service.s%d", i)) })
	}
}

// hasSaved returns an error unless the agent's state file has a tag of another member.
func (a *Agent) hasSaved(tag string) error {
	file, err := os.ReadFile(filepath.Join(a.Dir, "data", "state"))
	if err != nil {
		return err
	}
	_, content, _ := bytes.Cut(file, []byte("\n"))
	var state struct{ Maps []byte }
	if err := json.NewDecoder(bytes.NewReader(content)).Decode(&state); err != nil {
		return err
	}
	if !bytes.Contains(state.Maps, []byte(tag)) {
		return fmt.Errorf("%s has not saved the tag %s", a.Name, tag)
	}
	return nil
}

func (s *scene) stop(agents ...int) {
	for _, i := range agents {
		s.agent(i).Stop()
	}
}

func (s *scene) kill(agents ...int) {
	for _, i := range agents {
		s.agent(i).Kill()
	}
}

// restart restarts an agent in the way that keeps its services.
func (s *scene) restart(i int) {
	a := s.agent(i)
	a.process.Signal(syscall.SIGUSR2)
	a.process.Wait()
	a.events.reading.Wait()
	a.Start(s.version)
}

// unplug drops all packets from and to the machines of some agents.
func (s *scene) unplug(agents ...int) {
	var rules []string
	for _, i := range agents {
		rules = append(rules, fmt.Sprintf("ip saddr %v drop", netns.Host(i)))
		rules = append(rules, fmt.Sprintf("ip daddr %v drop", netns.Host(i)))
	}
	s.network.Lose(s.t, rules...)
}

// awaitState waits until the first agent lists some others in a state.
func (s *scene) awaitState(state string, agents ...int) {
	for _, i := range agents {
		Eventually(s.t, func() error { return s.agent(0).lists(s.agent(i), state) })
	}
}

// command prepares a command that talks to an agent.
func (s *scene) command(i int, args ...string) *exec.Cmd {
	cmd := exec.Command(s.version.binary, args...)
	cmd.Env = append(environment(), "SELKIE_ADMIN="+s.agent(i).Admin())
	return cmd
}

// run runs a command that must succeed.
func (s *scene) run(i int, args ...string) {
	s.version.Run(s.t, append(args, "--admin", s.agent(i).Admin())...)
}

// lead starts a job that offers the service "primary" while it holds the lease of that name. The
// job ends with the test's process, which has the other end of its standard input.
func (s *scene) lead(i int) *agenttest.Process {
	cmd := s.command(i, "lead", "primary", "--service", "primary=8080", "--", "cat")
	_, err := cmd.StdinPipe()
	assert.Must(s.t, err)
	return agenttest.Start(s.t, "the job at "+s.agent(i).Name, cmd)
}

func (s *scene) awaitOutput(p *agenttest.Process, text string) {
	p.Await(patience, func() error {
		if !strings.Contains(p.Output(), text) {
			return fmt.Errorf("the output lacks %q", text)
		}
		return nil
	})
}

// nobody stands for no agent.
const nobody = -1

// awaitEndpoint waits until the first agent lists only agent i as an endpoint of a service.
// If that never happens, the scene goes on, so that the table shows what did.
func (s *scene) awaitEndpoint(service string, i int) {
	want := "[]"
	if i != nobody {
		want = fmt.Sprintf("[{%s true}]", s.agent(i).Name)
	}
	for began := time.Now(); time.Since(began) < patience; {
		var endpoints []struct {
			Member string
			Usable bool
		}
		err := s.agent(0).Get("/api/v1/services/"+service, &endpoints)
		if err == nil && fmt.Sprint(endpoints) == want {
			return
		}
		<-time.After(100 * time.Millisecond)
	}
}

// startAndAsk starts the first agent, and asks it before and after the timers of a start. It
// leaves out the early questions with the given names, whose answers depend on a race.
func (s *scene) startAndAsk(racy ...string) {
	early := slices.DeleteFunc(slices.Clone(earlyQuestions), func(q question) bool {
		return slices.Contains(racy, q.name)
	})
	var collect func()
	inTurn(func() {
		began := time.Now()
		s.agent(0).Start(s.version)
		<-time.After(earlyFrom)
		collect = s.pose("just started", early)
		s.wasLate = time.Since(began) > earlyUntil
	})
	s.settle()
	collect()
	s.ask("later", commonQuestions)
}

// askLater asks the common questions when nothing changes any more.
func (s *scene) askLater() {
	s.settle()
	s.ask("later", commonQuestions)
}

// settle waits for the fixed timers, and then for the verdicts, which a busy agent postpones.
func (s *scene) settle() {
	<-time.After(settlingTime)
	Eventually(s.t, func() error {
		var members []Member
		err := s.agent(0).Get("/api/v1/members", &members)
		if slices.ContainsFunc(members, func(m Member) bool { return m.State == "suspect" }) {
			return fmt.Errorf("a member is still suspect: %v", members)
		}
		return err
	})
}

// ask asks the first agent some questions, and notes the answers under the name of a moment.
func (s *scene) ask(moment string, questions []question) {
	var collect func()
	inTurn(func() { collect = s.pose(moment, questions) })
	collect()
}

// pose asks all questions at once, and returns a function that waits for the answers and notes
// them.
func (s *scene) pose(moment string, questions []question) (collect func()) {
	answers := make([]string, len(questions))
	var asking sync.WaitGroup
	for i, q := range questions {
		asking.Go(func() { answers[i] = q.ask(s) })
	}
	// When a command that began after the questions has its answer, they have reached the agent.
	s.run(0, "members")
	return func() {
		asking.Wait()
		for i, q := range questions {
			s.answers[fmt.Sprintf("%s, %s: %s", s.situation, moment, q.name)] = answers[i]
		}
	}
}
