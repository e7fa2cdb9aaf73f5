package recipes

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// This file changes the machine under a running agent.

// readdress gives a machine another address, as DHCP does.
func (m *machine) readdress(ip string) {
	m.ip = netip.MustParseAddr(ip)
	m.network.Run(m.t, "addr flush dev eth0\naddr add "+ip+"/24 dev eth0\n", "ip", "-batch", "-")
}

func TestServiceOfTheUnitIsRestartedAtItsNewAddress(t *testing.T) {
	t.Parallel()
	all, key := newMachines(t, "cache-5 10.0.0.5", "cache-7 10.0.0.7"), selkie.NewKey()
	stays, moves := newService(all[0], key), newService(all[1], key)
	moves.add(`service = ["web=8080"]`)
	stays.start()
	moves.start()
	wantOneCluster(t, all)

	moves.readdress("10.0.0.77")
	moves.wantNotice("STOPPING=1")
	assert.Equal(t, "the exit code", moves.main.Wait().ExitCode(), 1)
	assert.Equal(t, "it says why", strings.Contains(moves.main.Output(), "changed from 10.0.0.7 to 10.0.0.77"), true)
	moves.start()
	wantOneCluster(t, all)
	eventually(t, func() error {
		said, err := stays.try("selkie", "services", "web")
		if err == nil && !strings.Contains(said, "10.0.0.77:8080") {
			return fmt.Errorf("the endpoints are:\n%s", said)
		}
		return err
	})
}

func TestAgentSurvivesTheLossOfItsSocketAndOfItsFileDescriptors(t *testing.T) {
	s := oneService(t)
	var server net.Listener
	var err error
	s.network.Do(func() { server, err = net.Listen("tcp", "127.0.0.1:8080") })
	assert.Must(t, err)
	defer server.Close()
	s.write(os.DevNull, "", 0o666)
	s.add("service = [\"web=8080\"]\ncheck = [\"web=tcp://127.0.0.1:8080\"]\ncheck-interval = \"200ms\"")
	s.start()
	s.main.await("service passes its check")

	assert.Must(t, os.Remove(s.outside("/run/selkie/7946.sock")))
	s.main.await("has been made again")
	s.run("selkie", "members")

	// Only the user of a process may change its limits without further privileges.
	s.install("/usr/bin/prlimit", "/usr/bin/prlimit")
	s.run("prlimit", "--nofile=3:", "--pid", strconv.Itoa(s.main.Cmd.Process.Pid))
	s.main.await("a health check could not run")
	s.main.await("has run out of file descriptors")
	if said := s.main.Output(); strings.Contains(said, "fails its check") {
		t.Error("the service counts as failing")
	}
}
