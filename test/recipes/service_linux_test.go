package recipes

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A service runs the unit on a machine, with the files and variables that systemd gives it.
type service struct {
	*machine
	unit    string
	notices net.PacketConn
	main    *daemon
	// capabilities are those that a drop-in file grants.
	capabilities []uintptr
}

const settingsPath = "/etc/selkie/agent.toml"

// newService installs the unit, its settings and a key. The settings are the same on all machines.
func newService(m *machine, key selkie.Key) *service {
	t := m.t
	t.Helper()
	s := &service{machine: m, unit: serviceUnit(t)}
	m.user = syscall.Credential{Uid: 990, Gid: 990}
	m.install("/bin/sh", "/bin/sh")
	m.write(settingsPath, shipped(t, "deploy/agent.toml"), 0o644)

	const credentials = "/run/credentials/selkie.service"
	name, _, _ := strings.Cut(s.line("LoadCredential"), ":")
	m.write(credentials+"/"+name, key.Reveal()+"\n", 0o400)
	m.give(credentials+"/"+name, 0o400)
	runtime, state := "/run/"+s.line("RuntimeDirectory"), "/var/lib/"+s.line("StateDirectory")
	for _, dir := range []string{runtime, state} {
		m.mkdir(dir)
		m.give(dir, 0o700)
	}
	m.env = append(m.env, "CREDENTIALS_DIRECTORY="+credentials, "RUNTIME_DIRECTORY="+runtime, "STATE_DIRECTORY="+state, s.line("Environment"))
	var err error
	m.network.Do(func() { s.notices, err = net.ListenPacket("unixgram", "@notify") })
	assert.Must(t, err)
	t.Cleanup(func() { s.notices.Close() })
	return s
}

func (s *service) line(name string) string { return unitLine(s.t, s.unit, name) }

// words splits and expands a command line of the unit. It knows only specifiers of systemd 247.
func (s *service) words(name string) (words []string) {
	s.t.Helper()
	pairs := []string{"$$", "$", "%S", "/var/lib", "%t", "/run"}
	for _, v := range s.env {
		name, value, _ := strings.Cut(v, "=")
		pairs = append(pairs, "${"+name+"}", value)
	}
	for _, word := range regexp.MustCompile(`'[^']*'|\S+`).FindAllString(s.line(name), -1) {
		if word = strings.NewReplacer(pairs...).Replace(strings.Trim(word, "'")); strings.Contains(word, "%") {
			s.t.Fatalf("%s has an unknown specifier: %s", name, word)
		}
		words = append(words, word)
	}
	return words
}

// start returns when systemd would start the units that come after this one.
func (s *service) start() {
	s.t.Helper()
	limited := []string{"/bin/sh", "-ec", `ulimit -c "$0"; exec "$@"`, s.line("LimitCORE")}
	c := s.command(append(limited, s.words("ExecStart")...)...)
	c.Env = append(slices.Clone(c.Env), "NOTIFY_SOCKET=@notify")
	c.SysProcAttr.AmbientCaps = s.capabilities
	s.main = s.machine.start(c)
	s.env = append(s.env, fmt.Sprint("MAINPID=", c.Process.Pid))
	if s.line("Type") == "notify" {
		s.wantNotice("READY=1")
	}
}

func (s *service) wantNotice(want string) {
	s.t.Helper()
	b := make([]byte, 100)
	assert.Must(s.t, s.notices.SetDeadline(time.Now().Add(waitLimit/2)))
	if size, _, err := s.notices.ReadFrom(b); err != nil || !strings.HasPrefix(string(b[:size])+"\n", want+"\n") {
		s.t.Fatalf("the notice is %q, want %s: %v", b[:size], want, err)
	}
}

// add adds a setting at the end of the file.
func (s *service) add(line string) {
	s.write(settingsPath, mustRead(s.t, s.outside(settingsPath))+line+"\n", 0o644)
}

func (s *service) reload() (string, error) { return s.try(s.words("ExecReload")...) }

func oneService(t *testing.T) *service {
	t.Helper()
	t.Parallel()
	return newService(newMachines(t, "cache-7 10.0.0.7")[0], selkie.NewKey())
}

func TestServicesOfTheUnitFormOneCluster(t *testing.T) {
	t.Parallel()
	all, key := newMachines(t, "cache-5 10.0.0.5", "cache-6 10.0.0.6", "cache-7 10.0.0.7"), selkie.NewKey()
	var services []*service
	for _, m := range all {
		s := newService(m, key)
		s.start()
		s.run("selkie", "members", "--tag", "zone=a") // at once
		services = append(services, s)
	}
	wantOneCluster(t, all)
	for _, s := range services {
		s.main.Stop()
		s.wantNotice("STOPPING=1")
		_, err := os.Stat(s.outside("/var/lib/selkie/state"))
		assert.Must(t, err)
	}
}

func TestReloadOfTheServiceFailsWithWrongSettings(t *testing.T) {
	s := oneService(t)
	s.start()
	s.add(`log-level = "debug"`)
	if said, err := s.reload(); err != nil || !strings.Contains(said, "log-level") {
		t.Errorf("%v: %s", err, said)
	}
	s.add(`colour = "red"`)
	_, err := s.reload()
	wantError(t, "reload", err, "colour")
}

func TestServiceWithAnotherAdminEndpointIsReloadedToo(t *testing.T) {
	s := oneService(t)
	s.add(`admin = "/var/lib/selkie/admin.sock"`)
	s.start()
	s.add(`log-level = "debug"`)
	_, err := s.reload()
	assert.Must(t, err)
	s.main.await(`reloaded.*log-level`)
}

func TestCrashedServiceIsRestartedWithoutACoreDump(t *testing.T) {
	s := oneService(t)
	if s.line("Restart") != "on-failure" || s.line("LimitCORE") != "0" {
		t.Error("the unit does not restart, or keeps a core dump with the key")
	}
	for _, crash := range []syscall.Signal{syscall.SIGSEGV, syscall.SIGQUIT} {
		s.start()
		// No exit code keeps systemd from restarting after this signal.
		if status := s.main.end(crash); status.Signal() != syscall.SIGABRT {
			t.Errorf("after %v: %v", crash, s.main.Cmd.ProcessState)
		}
	}
}

func TestServiceWithWrongSettingsIsNotRestarted(t *testing.T) {
	s := oneService(t)
	s.add(`colour = "red"`)
	_, err := s.try(s.words("ExecStart")...)
	wantError(t, "start", err, "exit status "+s.line("RestartPreventExitStatus")+":")
}

func TestServiceAsksForTheTimeThatItsDrainNeeds(t *testing.T) {
	t.Parallel()
	s := newService(newMachines(t, "cache-5 10.0.0.5")[0], selkie.NewKey())
	s.add(`service = ["web=8080"]` + "\n" + `drain-time = "1h"`)
	s.start()
	s.main.Signal(syscall.SIGTERM)
	needed := time.Hour + api.DefaultLeaveTimeout + api.EndTime + time.Second
	s.wantNotice(fmt.Sprint("STOPPING=1\nEXTEND_TIMEOUT_USEC=", needed.Microseconds()))
	s.main.Stop()
}
