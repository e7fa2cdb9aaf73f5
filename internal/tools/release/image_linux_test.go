package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// unpack returns the content and the headers of a tar file by name.
func unpack(t *testing.T, file []byte) (map[string][]byte, map[string]*tar.Header) {
	t.Helper()
	contents, headers := make(map[string][]byte), make(map[string]*tar.Header)
	for r := tar.NewReader(bytes.NewReader(file)); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return contents, headers
		}
		assert.Must(t, err)
		name := path.Clean(header.Name)
		headers[name] = header
		contents[name], err = io.ReadAll(r)
		assert.Must(t, err)
	}
}

// loadImage builds an image, and follows its index to the configuration and the layer as an engine
// does.
func loadImage(t *testing.T) (config imageConfig, layer []byte) {
	t.Helper()
	var out bytes.Buffer
	files := fstest.MapFS{"selkie": {Data: []byte("program")}, "LICENSE": {}, "THIRD_PARTY_LICENSES": {}}
	assert.Must(t, writeImage(&out, files, "v0.4.0", "arm64", time.Unix(1e9, 0)))
	contents, _ := unpack(t, out.Bytes())
	blob := func(d descriptor) []byte {
		content := contents[d.path()]
		assert.Equal(t, "digest and size", fmt.Sprintf("sha256:%x %d", sha256.Sum256(content), len(content)), fmt.Sprint(d.Digest, " ", d.Size))
		return content
	}
	var index, image manifest
	var docker []dockerManifest
	assert.Must(t, json.Unmarshal(contents["index.json"], &index))
	assert.Must(t, json.Unmarshal(blob(index.Manifests[0]), &image))
	assert.Must(t, json.Unmarshal(blob(*image.Config), &config))
	assert.Must(t, json.Unmarshal(contents["manifest.json"], &docker))
	assert.Equal(t, "manifest.json", docker, []dockerManifest{{image.Config.path(), []string{"selkie:0.4.0"}, []string{image.Layers[0].path()}}})
	assert.Equal(t, "layers", config.RootFS.DiffIDs, []string{image.Layers[0].Digest})
	return config, blob(image.Layers[0])
}

// instruction returns the arguments of the Dockerfile's line that begins with a prefix.
func instruction(t *testing.T, prefix string) string {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/Dockerfile")
	assert.Must(t, err)
	return string(regexp.MustCompile(`(?m)^` + prefix + ` (.*)`).FindSubmatch(text)[1])
}

func TestImageRunsAsThatOfTheDockerfile(t *testing.T) {
	config, layer := loadImage(t)
	c := config.Config
	assert.Equal(t, "platform", config.OS+"/"+config.Architecture, "linux/arm64")
	assert.Equal(t, "USER", c.User, instruction(t, "USER"))
	assert.Equal(t, "ENTRYPOINT", fmt.Sprintf("%q", c.Entrypoint), instruction(t, "ENTRYPOINT"))
	assert.Equal(t, "CMD", fmt.Sprintf("%q", c.Cmd), instruction(t, "CMD"))
	assert.Equal(t, "ENV", c.Env, []string{instruction(t, "ENV")})
	assert.Equal(t, "VOLUME", slices.Sorted(maps.Keys(c.Volumes)), []string{instruction(t, "VOLUME")})
	assert.Equal(t, "EXPOSE", slices.Sorted(maps.Keys(c.ExposedPorts)), slices.Sorted(strings.FieldsSeq(instruction(t, "EXPOSE"))))
	contents, headers := unpack(t, layer)
	program := strings.TrimPrefix(c.Entrypoint[0], "/")
	assert.Equal(t, "program", fmt.Sprintf("%s %o", contents[program], headers[program].Mode), "program 755")
}

func TestImageHasTheDirectoriesOfTheDockerfile(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the Dockerfile's chown needs root")
	}
	root := t.TempDir()
	script := "umask 022; mkdir " + strings.ReplaceAll(instruction(t, "RUN mkdir"), "/out", `"$0"`)
	if said, err := exec.CommandContext(t.Context(), "sh", "-ec", script, root).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	_, layer := loadImage(t)
	_, headers := unpack(t, layer)
	assert.Must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		var want syscall.Stat_t
		assert.Must(t, syscall.Stat(path.Join(root, name), &want))
		if h := headers[name]; h == nil || fmt.Sprint(h.Mode, h.Uid, h.Gid) != fmt.Sprint(want.Mode&0o7777, want.Uid, want.Gid) {
			t.Errorf("%s is %+v, want mode %o and owner %d:%d", name, h, want.Mode&0o7777, want.Uid, want.Gid)
		}
		return nil
	}))
}
