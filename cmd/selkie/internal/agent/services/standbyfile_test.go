package services

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func labelledDB(labels string) selkie.Service {
	return selkie.Service{Name: "db", Addr: netip.AddrPortFrom(netip.Addr{}, 5432), Labels: labels}
}

func TestStandbyFileHasTheLabelsOfTheLatestRequest(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	synctest.Test(t, func(t *testing.T) {
		open := func() *standbyFile { return openStandbyFile(dir, slog.New(slog.DiscardHandler)) }
		open().remember([]selkie.Service{labelledDB("")}, requested)
		_, err := os.Stat(dir)
		assert.WantError(t, "the directory without any label", err, os.ErrNotExist)

		for _, labels := range []string{"rw,v1", "ro", ""} {
			open().remember([]selkie.Service{labelledDB(labels)}, requested)
			assert.Equal(t, "the remembered labels", open().leaseLabels(labelledDB("ro,rw,v1")), labels)
		}
	})
}

func TestStandbyFileIsWrittenAgainAfterAFailure(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "blocked")
	assert.Must(t, os.WriteFile(dir, nil, 0o600))
	synctest.Test(t, func(t *testing.T) {
		var logged strings.Builder
		log := slog.New(slog.NewTextHandler(&logged, nil))
		f := openStandbyFile(dir, log)
		primary := []selkie.Service{labelledDB("rw")}
		f.remember(primary, requested)
		f.remember(primary, requested)
		assert.Equal(t, "warnings", strings.Count(logged.String(), "are not saved"), 1)

		assert.Must(t, os.Remove(dir))
		f.remember(primary, requested)
		assert.Equal(t, "the saved labels", openStandbyFile(dir, log).leaseLabels(primary[0]), "rw")
	})
}

func TestDamagedStandbyFileIsReported(t *testing.T) {
	dir := t.TempDir()
	assert.Must(t, os.WriteFile(filepath.Join(dir, standbyFileName), []byte("damaged"), 0o600))
	var logged strings.Builder
	f := openStandbyFile(dir, slog.New(slog.NewTextHandler(&logged, nil)))
	assert.Equal(t, "the labels", f.leaseLabels(labelledDB("rw")), "")
	assert.Equal(t, "warnings", strings.Count(logged.String(), "are lost"), 1)
}

func TestInstanceIsAReplicaOnlyIfItIsKnownNeverToHaveHeldALease(t *testing.T) {
	replica := []selkie.Service{labelledDB("ro,v1")}
	for name, c := range map[string]struct {
		prepare func(t *testing.T, dir string)
		want    bool
	}{
		"no file": {func(*testing.T, string) {}, true},
		"a file of release 0.12": {func(t *testing.T, dir string) {
			saved := []Saved{{Name: "db", Addr: "0.0.0.0:5432", Labels: "ro,v1"}}
			assert.Must(t, writeInstances(filepath.Join(dir, standbyFileName), saved))
		}, false},
		"a damaged file": {func(t *testing.T, dir string) {
			assert.Must(t, os.WriteFile(filepath.Join(dir, standbyFileName), []byte("damaged"), 0o600))
		}, false},
		"a grant": {func(_ *testing.T, dir string) {
			openStandbyFile(dir, assert.NewLogger()).remember(replica, obtained)
		}, false},
		"a directory that cannot be written": {func(t *testing.T, dir string) {
			assert.Must(t, os.Remove(dir))
			assert.Must(t, os.WriteFile(dir, nil, 0o600))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				c.prepare(t, dir)
				for range 2 {
					f := openStandbyFile(dir, assert.NewLogger())
					f.remember(replica, requested)
					assert.Equal(t, "it is a replica", f.isReplica(replica[0]), c.want)
				}
			})
		})
	}
}
