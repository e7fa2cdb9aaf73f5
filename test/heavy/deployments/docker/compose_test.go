package docker

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

var services = []string{"a", "b", "c"}

func TestComposeMountsEveryVolumeAtAnAbsolutePath(t *testing.T) {
	t.Parallel()
	var config struct {
		Services map[string]struct {
			Volumes []struct{ Source, Target string }
		}
	}
	text := recipe.NewShell(t, recipe.Repository+"/deploy").Run("docker compose config --format json")
	if err := json.Unmarshal([]byte(text), &config); err != nil {
		t.Fatal(err)
	}
	for _, name := range services {
		volumes := config.Services[name].Volumes
		if len(volumes) == 0 {
			t.Errorf("%s has no volume", name)
		}
		for _, volume := range volumes {
			if !path.IsAbs(volume.Target) {
				t.Errorf("%s has the volume %+v", name, volume)
			}
		}
	}
}

func TestComposeClusterSurvivesAStopOfAllContainers(t *testing.T) {
	t.Parallel()
	p := project{clone(t, "deploy"), t}
	t.Cleanup(func() {
		if log := p.Run("docker compose logs; docker compose down --volumes"); t.Failed() {
			t.Log(log)
		}
	})
	if list := p.Run(strings.Join(recipe.HeaderCommands(t, "deploy/compose.yaml"), "\n")); !strings.Contains(list, "alive") {
		t.Fatalf("the recipe prints:\n%s", list)
	}
	p.awaitCluster()
	p.Run("docker compose exec a selkie map set --sync settings rate 100")

	// Docker gives a container the lowest free address, so the order of the starts decides.
	for _, restart := range []struct {
		name, script string
		moves        bool // some member must have a new address afterwards
	}{
		{"stop and start", "docker compose stop; docker compose start", false},
		{"down and up", "docker compose down; docker compose up --detach", false},
		{"swapped addresses", `order=$(for s in a b c; do
				echo "$(docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$(docker compose ps -q $s)") $s"
			done | sort -r | cut -d ' ' -f 2)
			docker compose stop
			for s in $order; do docker compose start $s; done`, true},
		{"another subnet", `subnet=$(docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' deploy_default)
			docker compose down
			docker network create --subnet "$subnet" occupant
			docker compose up --detach
			docker network rm occupant`, true},
	} {
		t.Log(restart.name)
		before := p.addresses()
		p.Run(restart.script)
		p.awaitCluster()
		if after := p.addresses(); restart.moves && after == before {
			t.Fatalf("the addresses are still %v", after)
		}
		recipe.Consistently(t, detectionTime, p.nobodyWasDown)
		for _, service := range services {
			if value := p.Run("docker compose exec " + service + " selkie map get settings rate"); strings.TrimSpace(value) != "100" {
				t.Fatalf("%s has the value %q", service, value)
			}
		}
	}
}

// detectionTime is well above the time that three members need to declare a silent one down.
const detectionTime = 20 * time.Second

// A project is the running compose file.
type project struct {
	*recipe.Shell
	t *testing.T
}

func (p project) awaitCluster() {
	p.t.Helper()
	for _, service := range services {
		p.Run("docker compose exec " + service + " selkie wait --members 3 --timeout 1m")
	}
}

func (p project) members(service string) (members []selkie.Member) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.Run("docker compose exec "+service+" selkie members -o json")), &members); err != nil {
		p.t.Fatal(err)
	}
	return members
}

// addresses returns the address of each of the services.
func (p project) addresses() (addresses [3]netip.AddrPort) {
	p.t.Helper()
	for i, service := range services {
		for _, m := range p.members(service) {
			if m.Self {
				addresses[i] = m.Addr()
			}
		}
	}
	return addresses
}

var downInLog = regexp.MustCompile(`(?m)^.*\bdown\b.*$`)

// nobodyWasDown returns an error if an agent lists a member as down, or has logged one.
func (p project) nobodyWasDown() error {
	for _, service := range services {
		for _, m := range p.members(service) {
			if m.State == selkie.Down {
				return fmt.Errorf("%s lists %v", service, m)
			}
		}
	}
	if lines := downInLog.FindAllString(p.Run("docker compose logs"), -1); lines != nil {
		return fmt.Errorf("the agents have logged:\n%s", strings.Join(lines, "\n"))
	}
	return nil
}
