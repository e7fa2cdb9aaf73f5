package releases

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestImportFallsBackToSingleWrites(t *testing.T) {
	const lastWithoutBatches = "10905273" // 0.8.0
	releases := slices.DeleteFunc(chosenReleases(), func(v *Version) bool { return v.Name != lastWithoutBatches })
	withPeersAmong(t, releases, func(t *testing.T, release *Version) {
		agent := NewCluster(t).Add(release)
		for _, key := range []string{"changed", "deleted"} {
			assert.Must(t, agent.Post("/api/v1/maps/m", Object{"key": key, "value_text": "old"}, nil))
		}
		batch := Object{"entries": []Object{{"key": "added", "value_text": "old"}}}
		if agent.Post("/api/v1/maps/m/batch", batch, nil) == nil {
			t.Fatal("the release accepts batches, so the import would not fall back")
		}
		const export = `[{"key":"added","value_text":"1"},{"key":"changed","value_text":"2"}]`
		path := filepath.Join(t.TempDir(), "export.json")
		assert.Must(t, os.WriteFile(path, []byte(export), 0o600))

		Current.Run(t, "map", "import", "m", path, "--replace", "--admin", agent.Admin())

		entries, err := agent.Map("m")
		assert.Must(t, err)
		assert.Equal(t, "the map", entries, map[string]string{"added": "1", "changed": "2"})
	})
}
