package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestFirstKeyWaitsForTheUpgradeOfAnOlderMember(t *testing.T) {
	releases := slices.DeleteFunc(chosenReleases(), func(v *Version) bool { return !v.NoFirstKey })
	withPeersAmong(t, releases, func(t *testing.T, release *Version) {
		c, ring := NewCluster(t), filepath.Join(t.TempDir(), "ring")
		older := c.Add(release, "--key-file=")
		assert.Must(t, os.WriteFile(ring, append([]byte("none\n"), c.key...), 0o600))
		ours := c.Add(Current, "--key-file", ring)
		c.Join()
		use := Object{"id": strings.Fields(string(c.key))[2]} // from the comment that keygen writes
		for _, isOld := range []bool{true, false} {
			refusal := fmt.Sprint(ours.Post("/api/v1/keys/use", use, nil))
			if !strings.Contains(refusal, "1 member does not accept") || strings.Contains(refusal, "first upgrade "+older.Name) != isOld {
				t.Errorf("the member is old: %v; the refusal is %s", isOld, refusal)
			}
			older.Replace(Current)
			c.AwaitAlive()
		}
	})
}
