package nodes

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

// mistakenRate is a value that must not stay on the disk.
const mistakenRate = "s3cr3t-by-mistake"

func wantMistakeIn(t *testing.T, dir string, want bool) {
	t.Helper()
	files, err := os.ReadDir(dir)
	assert.Must(t, err)
	isThere := false
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(dir, file.Name()))
		assert.Must(t, err)
		isThere = isThere || bytes.Contains(content, []byte(mistakenRate))
	}
	assert.Equal(t, "the value is on the disk", isThere, want)
}

func TestFormerValueIsGoneFromEveryDiskAfterACleanStop(t *testing.T) {
	for name, change := range map[string]func(*selkie.Map) error{
		"deleted":     func(m *selkie.Map) error { return m.Delete("rate") },
		"overwritten": func(m *selkie.Map) error { return m.Set("rate", []byte("100")) },
	} {
		t.Run(name, func(t *testing.T) {
			withImplicitSite(t, func(t *testing.T, s implicitSite) {
				other := t.TempDir()
				a := s.start("10.0.0.1:7946")
				b := s.start("10.0.0.2:7946", nodetest.Seeds("10.0.0.1:7946"), func(c *selkie.Config) { c.DataDir = other })
				s.setRate(a, mistakenRate)
				wantMistakeIn(t, other, true)
				assert.Must(t, change(a.Map("settings")))
				time.Sleep(time.Second)
				last, _ := a.Map("settings").Get("rate")
				assert.Must(t, errors.Join(a.Close(), b.Close()))
				wantMistakeIn(t, s.dir, false)
				wantMistakeIn(t, other, false)
				s.wantRate(s.start("10.0.0.1:7946"), string(last))
			})
		})
	}
}

func TestValueThatWasDeletedBeforeACrashIsGoneAfterTheNextCleanStop(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946")
		s.setRate(a, mistakenRate)
		assert.Must(t, a.Map("settings").Delete("rate"))
		time.Sleep(time.Second)
		path := filepath.Join(s.dir, "maps")
		atCrash, err := os.ReadFile(path)
		assert.Must(t, errors.Join(err, a.Close()))
		// The crash has also interrupted a compaction.
		assert.Must(t, errors.Join(os.WriteFile(path, atCrash, 0o600), os.WriteFile(path+".new", atCrash, 0o600)))
		wantMistakeIn(t, s.dir, true)

		assert.Must(t, s.start("10.0.0.1:7946").Close())
		wantMistakeIn(t, s.dir, false)
	})
}

func TestStopWithoutFormerValuesDoesNotRewriteTheMaps(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946")
		s.setRate(a, "100")
		path := filepath.Join(s.dir, "maps")
		link := filepath.Join(t.TempDir(), "link")
		assert.Must(t, errors.Join(os.Link(path, link), a.Close()))
		before, err := os.Stat(link)
		assert.Must(t, err)
		after, err := os.Stat(path)
		assert.Must(t, err)
		assert.Equal(t, "the file is the same", os.SameFile(before, after), true)
	})
}

func TestDiskThatCannotRewriteTheMapsFailsNoStopAndLosesNothing(t *testing.T) {
	long.Only(t)
	const values, large = 100, 64 << 10
	for name, writeMuch := range map[string]func(size int) (int, error){
		"full": func(size int) (int, error) { return size / 2, syscall.ENOSPC },
		"slow": func(size int) (int, error) {
			time.Sleep(time.Second / 2)
			return size, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var isBad atomic.Bool
				disk := testhook.Hooks{Write: func(size int) (int, error) {
					if size >= large && isBad.Load() {
						return writeMuch(size)
					}
					return size, nil
				}}
				network, dir := mem.NewNetwork(), t.TempDir()
				inDir := func(c *selkie.Config) { c.DataDir = dir }
				n := nodetest.StartOn(t, disk, network, 0, inDir)
				for i := range values {
					assert.Must(t, n.Map("bulk").Set(strconv.Itoa(i), make([]byte, large)))
				}
				assert.Must(t, n.Map("settings").Set("rate", []byte(mistakenRate)))
				time.Sleep(time.Minute)
				isBad.Store(true)
				assert.Must(t, n.Map("settings").Delete("rate"))
				began := time.Now()
				assert.Must(t, n.Close())
				assert.AtMost(t, "the stop", time.Since(began), 4*time.Second)
				_, err := os.Stat(filepath.Join(dir, "maps.new"))
				assert.WantError(t, "the unfinished file", err, os.ErrNotExist)

				isBad.Store(false)
				n = nodetest.StartOn(t, disk, network, 0, inDir)
				assert.Equal(t, "values", len(maps.Collect(n.Map("bulk").All())), values)
				assert.Equal(t, "settings", len(maps.Collect(n.Map("settings").All())), 0)
				assert.Must(t, n.Close())
				wantMistakeIn(t, dir, false)
			})
		})
	}
}
