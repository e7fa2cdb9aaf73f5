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

// withHome returns the machine for its user with a private home directory.
func (m *machine) withHome() *machine {
	user := *m
	home := fmt.Sprint("/home/", m.user.Uid)
	user.mkdir(home)
	user.give(home, 0o700)
	user.env = append([]string{"HOME=" + home}, m.env...)
	return &user
}

func TestAKeylessClusterOnLoopbackAdmitsOnlyItsOwnUser(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"udp", "tcp"} {
		for name, test := range map[string]struct {
			first, second string // These are the flags of the agents.
			user          uint32 // This is the user of the second one.
			hasNoHome     bool   // Neither user has a home directory.
			advice        string // The first agent gives this advice, or admits the second one.
		}{
			"the same user":                {"", "", 1001, false, ""},
			"the same user without a home": {"", "", 1001, true, "set HOME"},
			"another user":                 {"", "", 1002, false, "same user and home directory"},
			"another user who is insecure": {"", "--insecure", 1002, false, "has no key.* are not insecure"},
			"a seed that is insecure":      {"--insecure", "", 1002, false, "this member has none"},
			"two who are insecure":         {"--insecure", "--insecure", 1002, false, ""},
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
				if !test.hasNoHome {
					owner, guest = owner.withHome(), guest.withHome()
				}
				isAdmitted := test.advice == ""
				first := agent(owner, test.first)
				owner.run("selkie", "map", "set", "settings", "password", "secret")
				second := agent(guest, "--bind 127.0.0.1:7947 --join 127.0.0.1:7946 "+test.second)
				if isAdmitted {
					guest.run("selkie", "wait", "--ready", "--admin", "7947")
				} else {
					first.await(`packets are refused: .*` + test.advice)
					second.await(`no seed answered .*this member uses`)
				}
				said, _ := guest.try("selkie", "map", "get", "settings", "password", "--admin", "7947")
				if strings.Contains(said, "secret") != isAdmitted {
					t.Errorf("the second agent answers %q", said)
				}
			})
		}
	}
}
