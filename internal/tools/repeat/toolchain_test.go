package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestErrorSaysHowToGetAMissingToolchain(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	_, err := findToolchain(t.Context(), "go1.27.999")
	if err == nil {
		t.Fatal("a release that does not exist was found")
	}
	wantParts(t, err.Error(), "must be built with go1.27.999", "PATH", "GOPROXY")
}

func TestInstalledToolchainKeepsItsName(t *testing.T) {
	cache := filepath.Join(t.TempDir(), "mod")
	installed := toolchain{Root: cache + "ern", ModuleCache: cache}
	got, err := installed.outsideModuleCache(t.TempDir())
	assert.Must(t, err)
	assert.Equal(t, "the toolchain", got, installed)
}

func TestDownloadedToolchainGetsANameOutsideTheModuleCache(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("symbolic links need a privilege on Windows")
	}
	cache := t.TempDir()
	downloaded := toolchain{Root: filepath.Join(cache, "toolchain"), ModuleCache: cache}
	assert.Must(t, os.MkdirAll(downloaded.standardLibrary(), 0o700))

	dir := t.TempDir()
	got, err := downloaded.outsideModuleCache(dir)
	assert.Must(t, err)
	assert.Equal(t, "the directory of the root", filepath.Dir(got.Root), dir)
	_, err = os.Stat(got.standardLibrary())
	assert.Must(t, err)
}
