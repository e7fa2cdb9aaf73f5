package recipes

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// asUser returns the machine for a user who has no home.
func (m *machine) asUser(uid uint32) *machine {
	user := *m
	user.user = syscall.Credential{Uid: uid, Gid: uid}
	run := fmt.Sprint("/run/user/", uid)
	user.mkdir(run)
	user.give(run, 0o700)
	user.env = append([]string{"XDG_RUNTIME_DIR=" + run}, m.env...)
	return &user
}

func TestAKeylessClusterOnLoopbackAdmitsOnlyItsOwnUser(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"udp", "tcp"} {
		for name, test := range map[string]struct {
			first, second string // These are the flags of the agents.
			user          uint32 // This is the user of the second one.
			isAdmitted    bool
		}{
			"the same user":                {"", "", 1001, true},
			"another user":                 {"", "", 1002, false},
			"another user who is insecure": {"", "--insecure", 1002, false},
			"a seed that is insecure":      {"--insecure", "", 1002, false},
			"two who are insecure":         {"--insecure", "--insecure", 1002, true},
		} {
			t.Run(transport+"/"+name, func(t *testing.T) {
				t.Parallel()
				laptop := newMachines(t, "laptop 10.0.0.2")[0]
				agent := func(m *machine, flags string) *daemon {
					d := m.start(m.command(strings.Fields("selkie agent --transport " + transport + " " + flags)...))
					d.serves()
					return d
				}
				owner, guest := laptop.asUser(1001), laptop.asUser(test.user)
				first := agent(owner, test.first)
				owner.run("selkie", "map", "set", "settings", "password", "secret")
				second := agent(guest, "--bind 127.0.0.1:7947 --join 127.0.0.1:7946 "+test.second)
				if test.isAdmitted {
					guest.run("selkie", "wait", "--ready", "--admin", "7947")
				} else {
					second.await(`127.0.0.1:7946.* belongs to another user`)
				}
				said, _ := guest.try("selkie", "map", "get", "settings", "password", "--admin", "7947")
				if strings.Contains(said, "secret") != test.isAdmitted {
					t.Errorf("the second agent answers %q", said)
				}
				if test.second != "" && !test.isAdmitted {
					first.await(`packets are refused: .* belongs to another user`)
				}
			})
		}
	}
}
