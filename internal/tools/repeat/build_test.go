package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestOverlayHasBothThePlantedBugsAndTheYields(t *testing.T) {
	root, err := filepath.Abs(filepath.Join("..", "..", ".."))
	assert.Must(t, err)
	files, dir := overlay{}, t.TempDir()
	assert.Must(t, files.addBugs("leasebugs.txt", root, dir))
	assert.Must(t, files.addYields(root))
	name, err := files.write(dir)
	assert.Must(t, err)

	text, err := os.ReadFile(name)
	assert.Must(t, err)
	var list overlayFile
	assert.Must(t, json.Unmarshal(text, &list))
	replacement := list.Replace[filepath.Join(root, "leader", "client.go")]
	assert.Equal(t, "directory of the replacement", filepath.Dir(replacement), dir)
	text, err = os.ReadFile(replacement)
	assert.Must(t, err)
	wantParts(t, string(text), "mutate.Planted(1)", "_runtime.MaybeYield()")
}
