package services

import (
	"github.com/pelletier/go-toml/v2"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

func TestReleasedConfigFileHasItsLabelsAndCheckOptions(t *testing.T) {
	offers := releasedOffers(t, "5addad0a")
	blue := offers["api"]
	green := offers["api:8082"]
	assert.Equal(t, "labels", []string{blue.labels, green.labels}, []string{"blue", "green,v2"})
	assert.Equal(t, "failures", []int{blue.timing.failures, green.timing.failures}, []int{4, 4})
	wantBlue := checkOf(t, "https://127.0.0.1:8081/", "skip-verify=true")
	wantGreen := checkOf(t, "https://127.0.0.1:8082/", "server-name=api.example.com", "ca-file=ca.crt")
	assert.Equal(t, "skip-verify", blue.check.Equal(wantBlue), true)
	assert.Equal(t, "server-name and ca-file", green.check.Equal(wantGreen), true)
	assert.Equal(t, "standby", offers["db"].isStandby, true)
}

func TestReleasedConfigFileHasItsFailover(t *testing.T) {
	db := releasedOffers(t, "14a4973b")["db"]
	assert.Equal(t, "failover", db.failover, 10*time.Second)
	assert.Equal(t, "start-time", db.startTime, 2*time.Minute)
}

// releasedDir returns a directory with one file of a release.
func releasedDir(t *testing.T, release, name string) string {
	t.Helper()
	return filepath.Dir(clitest.PrivateFile(t, name, clitest.ReleasedFile(t, release, name)))
}

func TestReleasedStandbyFileHasItsLabels(t *testing.T) {
	for _, release := range []string{"a3a61fe9", "1988818b"} {
		f := openStandbyFile(releasedDir(t, release, standbyFileName), slog.New(slog.DiscardHandler))
		assert.Equal(t, "the labels of "+release, f.leaseLabels(labelledDB("ro,rw,v1")), "rw,v1")
	}
}

func TestReleasedStandbyFileHasItsReplica(t *testing.T) {
	f := openStandbyFile(releasedDir(t, "1988818b", standbyFileName), slog.New(slog.DiscardHandler))
	store := atPort("store", 5433)
	store.Labels = "ro,v1"
	assert.Equal(t, "the labels of the standby", f.leaseLabels(store), "v1")
	assert.Equal(t, "the standby is a replica", f.isReplica(store), true)
	assert.Equal(t, "the former holder is a replica", f.isReplica(labelledDB("ro,v1")), false)
}

func TestReleasedListenerFileHasItsServers(t *testing.T) {
	w := newPortWatcher(nil, nil, Config{
		StandbyDir: releasedDir(t, "1988818b", listenerFileName),
		Log:        slog.New(slog.DiscardHandler),
	})
	assert.Equal(t, "the servers", w.histories, map[instanceKey]ports.History{
		keyOf(atPort("dns", 28053)): {HasListened: true, IsUDP: true},
		keyOf(atPort("web", 28080)): {HasListened: true},
	})
}

// releasedOffers returns the services in the config file of a release.
func releasedOffers(t *testing.T, release string) Offers {
	t.Helper()
	var file struct {
		Service     []string
		Check       []string
		CheckOption []string `toml:"check-option"`
	}
	assert.Must(t, toml.Unmarshal(clitest.ReleasedFile(t, release, "agent.toml"), &file))
	t.Chdir(filepath.Dir(clitest.PrivateFile(t, "ca.crt", certtest.NewCA("shop").PEM())))
	offers, err := ParseOffers(file.Service)
	assert.Must(t, err)
	assert.Must(t, AddChecks(offers, file.Check))
	assert.Must(t, AddCheckOptions(offers, file.CheckOption))
	return offers
}
