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
		open().remember([]selkie.Service{labelledDB("")})
		_, err := os.Stat(dir)
		assert.WantError(t, "the directory without any label", err, os.ErrNotExist)

		for _, labels := range []string{"rw,v1", "ro", ""} {
			open().remember([]selkie.Service{labelledDB(labels)})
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
		f.remember(primary)
		f.remember(primary)
		assert.Equal(t, "warnings", strings.Count(logged.String(), "are not saved"), 1)

		assert.Must(t, os.Remove(dir))
		f.remember(primary)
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
