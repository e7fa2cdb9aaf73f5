package services

import (
	"github.com/pelletier/go-toml/v2"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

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

func TestReleasedStandbyFileHasItsLabels(t *testing.T) {
	dir := filepath.Dir(clitest.PrivateFile(t, standbyFileName, clitest.ReleasedFile(t, "a3a61fe9", "standbys")))
	f := openStandbyFile(dir, slog.New(slog.DiscardHandler))
	assert.Equal(t, "the remembered labels", f.leaseLabels(labelledDB("ro,rw,v1")), "rw,v1")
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
