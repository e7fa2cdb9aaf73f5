package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

var sidecarRestarts = flag.Int("sidecar-restarts", 8, "how often the agent of the Python example restarts")

// TestPythonMirrorOutlastsRestartsOfItsAgent runs examples/python/sidecar.py. Its agent has a data
// directory in the first half of the restarts, and none in the second.
func TestPythonMirrorOutlastsRestartsOfItsAgent(t *testing.T) {
	skipUnlessReal(t)
	t.Parallel()
	s := newSidecarSite(t)
	withDisk := []string{"--data-dir", filepath.Join(t.TempDir(), "data")}
	s.startAgent(append(withDisk, "--join", s.seed.addr)...)
	s.awaitMirror()
	for round := range *sidecarRestarts {
		s.agent.Signal([]os.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGUSR2}[round%3])
		s.agent.Wait()
		before := maps.Clone(s.wanted)
		s.changeCluster(round)
		switch {
		case round < *sidecarRestarts/2:
			s.startAgent(append(withDisk, "--join", s.seed.addr)...)
		case round%4 == 3:
			s.startAgentThatJoinsLate()
		default:
			s.startAgent("--join", s.seed.addr)
		}
		s.write(client.Entry{Key: "round", Value: fmt.Append(nil, round)}) // This races with the join.
		s.wantNoGlitch(round, before, s.awaitMirror())
	}
	s.awaitOwnInstance()
	s.sidecar.Stop()
	offers, err := s.local.Services(t.Context(), "web", true)
	assert.Must(t, err)
	if slices.ContainsFunc(offers, isOfSidecar) {
		t.Errorf("the instance is still registered: %v", offers)
	}
}

// A mirrorState is what the example prints. Each of its lines has one of the fields.
type mirrorState struct {
	Members   map[string]mirroredMember // by address
	Endpoints []string
	Map       map[string]string
}

type mirroredMember struct {
	Name, State string
	Tags        map[string]string
}

// A factSet has statements about a cluster, such as "member ann", "endpoint 127.0.0.1:80" or "entry
// k=v".
type factSet map[string]bool

// facts leaves out the agent that restarts and its instances, which do come and go.
func (m mirrorState) facts() factSet {
	facts := make(factSet)
	for _, member := range m.Members {
		if member.Name != "local" && (member.State == "alive" || member.State == "suspect") {
			facts["member "+member.Name] = true
		}
	}
	for _, addr := range m.Endpoints {
		if addr != sidecarInstance && addr != agentInstance {
			facts["endpoint "+addr] = true
		}
	}
	for key, value := range m.Map {
		facts["entry "+key+"="+value] = true
	}
	return facts
}

const sidecarInstance, agentInstance = "127.0.0.1:8000", "127.0.0.1:8003"

func isOfSidecar(s client.Service) bool { return s.Addr.String() == sidecarInstance }

// A sidecarSite is a cluster in which the example runs beside the agent "local".
type sidecarSite struct {
	t             *testing.T
	seed, visitor *process
	agent         *agenttest.Process
	bind          string  // of the agent
	local         *remote // the agent
	sidecar       *agenttest.Process

	wanted factSet     // what the test has made true
	mirror mirrorState // the sum of the lines that were read
	read   int         // the size of these lines
}

func newSidecarSite(t *testing.T) *sidecarSite {
	python := programPath(t, "python3")
	socket := agenttest.Socket(filepath.Join(clitest.SocketDir(t), "local"))
	s := &sidecarSite{t: t, local: newRemote(socket.URL())}
	s.seed = run(t, "ann", "--name=ann", "--longest-pause=1m", "--service=web=8001")
	run(t, "bob", "--name=bob", "--longest-pause=1m", "--service=web=8002", "--join", s.seed.addr)
	s.wanted = factSet{"member ann": true, "member bob": true, "endpoint 127.0.0.1:8001": true, "endpoint 127.0.0.1:8002": true}
	s.write(client.Entry{Key: "lasting", Value: []byte("yes")})
	for s.bind == "" || !isFree(s.bind) { // The system gives none of these ports to others while the agent is away.
		s.bind = fmt.Sprint("127.0.0.1:", 10_000+rand.N(20_000))
	}
	s.sidecar = agenttest.Start(t, "sidecar", exec.Command(python, "../../examples/python/sidecar.py", string(socket), "web", "8000", "settings"))
	return s
}

func (s *sidecarSite) startAgent(flags ...string) {
	self, err := os.Executable()
	assert.Must(s.t, err)
	args := []string{"selkie", "agent", "--name=local", "--longest-pause=1m", "--bind", s.bind, "--admin", s.local.name}
	s.agent = agenttest.Start(s.t, "local", &exec.Cmd{Path: self, Args: append(args, flags...)})
	s.agent.AwaitAddr()
}

// startAgentThatJoinsLate lets the example talk to an agent that has given up on its seed, and
// knows only itself.
func (s *sidecarSite) startAgentThatJoinsLate() {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.Must(s.t, err)
	s.t.Cleanup(func() { silent.Close() })
	refusals := func(mirror string) int { return strings.Count(s.sidecar.Output(), mirror+": 503") }
	ofEndpoints, ofMap := refusals("endpoints"), refusals("map")
	s.startAgent("--join", silent.LocalAddr().String(), "--service=web="+agentInstance)
	s.sidecar.Await(clitest.WaitLimit/2, func() error {
		if refusals("endpoints") == ofEndpoints || refusals("map") == ofMap {
			return errors.New("the agent has not refused both streams")
		}
		return nil
	})
	assert.Must(s.t, s.local.Call(s.t.Context(), "POST", "/api/v1/join", map[string]any{"seeds": []string{s.seed.addr}, "timeout_seconds": 30}, nil))
}

// awaitOwnInstance waits until the agent has the instance of the example.
func (s *sidecarSite) awaitOwnInstance() {
	s.sidecar.Await(clitest.WaitLimit/2, func() error {
		endpoints, err := s.local.Services(s.t.Context(), "web", false)
		if !slices.ContainsFunc(endpoints, func(e client.Service) bool { return isOfSidecar(e) && e.Usable }) {
			return errors.Join(fmt.Errorf("the instance is not among %v", endpoints), err)
		}
		return nil
	})
}

func (s *sidecarSite) write(e client.Entry) {
	assert.Must(s.t, s.seed.client.Write(s.t.Context(), "settings", e))
	maps.DeleteFunc(s.wanted, func(fact string, _ bool) bool { return strings.HasPrefix(fact, "entry "+e.Key+"=") })
	if !e.Deleted {
		s.wanted["entry "+e.Key+"="+string(e.Value)] = true
	}
}

// changeCluster adds a key and an instance, removes those of two rounds ago, and lets a member come
// or go.
func (s *sidecarSite) changeCluster(round int) {
	ctx := s.t.Context()
	instance := func(round int) selkie.Service {
		return selkie.Service{Name: "web", Addr: netip.MustParseAddrPort(fmt.Sprint("127.0.0.1:", 9000+round))}
	}
	s.write(client.Entry{Key: fmt.Sprint("key-", round), Value: []byte("set")})
	s.write(client.Entry{Key: fmt.Sprint("key-", round-2), Deleted: true})
	assert.Must(s.t, s.seed.client.Register(ctx, instance(round), time.Hour))
	s.wanted["endpoint "+instance(round).Addr.String()] = true
	_, err := s.seed.client.Deregister(ctx, instance(round-2))
	assert.Must(s.t, err)
	delete(s.wanted, "endpoint "+instance(round-2).Addr.String())

	name := fmt.Sprint("visitor-", round/4)
	switch round % 4 {
	case 0:
		s.visitor = run(s.t, name, "--name", name, "--longest-pause=1m", "--join", s.seed.addr)
		s.wanted["member "+name] = true
	case 2:
		s.visitor.Stop()
		delete(s.wanted, "member "+name)
	}
}

// awaitMirror waits until the agent knows all that the test has done, and the mirror equals the
// agent. It returns the states that the mirror has had since the previous call.
func (s *sidecarSite) awaitMirror() (history []factSet) {
	s.sidecar.Await(clitest.WaitLimit/2, func() error {
		history = append(history, s.readMirror()...)
		actual, err := s.askAgent()
		switch {
		case err != nil:
			return err
		case !maps.Equal(actual.facts(), s.wanted):
			return fmt.Errorf("the agent has %v, want %v", actual.facts(), s.wanted)
		case !reflect.DeepEqual(s.mirror, actual):
			return fmt.Errorf("the mirror has %v, and the agent %v", s.mirror, actual)
		}
		return nil
	})
	return history
}

// readMirror applies the new lines of the example, and returns the state after each.
func (s *sidecarSite) readMirror() (history []factSet) {
	for line := range strings.Lines(s.sidecar.Stdout()[s.read:]) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		s.read += len(line)
		var part mirrorState
		assert.Must(s.t, json.Unmarshal([]byte(line), &part))
		switch {
		case part.Members != nil:
			s.mirror.Members = part.Members
		case part.Endpoints != nil:
			s.mirror.Endpoints = part.Endpoints
		default:
			s.mirror.Map = part.Map
		}
		history = append(history, s.mirror.facts())
	}
	return history
}

// askAgent reads the state of the agent without any stream.
func (s *sidecarSite) askAgent() (mirrorState, error) {
	state := mirrorState{Members: make(map[string]mirroredMember), Map: make(map[string]string)}
	members, noMembers := s.local.Members(s.t.Context())
	for _, m := range members {
		state.Members[m.Addr().String()] = mirroredMember{describe.Ref(m).Name, m.State.String(), maps.Collect(m.Tags())}
	}
	endpoints, noEndpoints := s.local.Services(s.t.Context(), "web", false)
	for _, e := range endpoints {
		state.Endpoints = append(state.Endpoints, e.Addr.String())
	}
	entries, noEntries := s.local.Entries(s.t.Context(), "settings")
	for _, e := range entries {
		state.Map[e.Key] = string(e.Value)
	}
	return state, errors.Join(noMembers, noEndpoints, noEntries)
}

// wantNoGlitch checks that the mirror has never lacked what was true both before and after a round,
// and has never had what was true at neither time.
func (s *sidecarSite) wantNoGlitch(round int, before factSet, history []factSet) {
	for _, shown := range history {
		for fact := range before {
			if s.wanted[fact] && !shown[fact] {
				s.t.Errorf("round %d: %s vanished from the mirror: %v", round, fact, shown)
			}
		}
		for fact := range shown {
			if !before[fact] && !s.wanted[fact] {
				s.t.Errorf("round %d: %s came back to the mirror: %v", round, fact, shown)
			}
		}
	}
}
