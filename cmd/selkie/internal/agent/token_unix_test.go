//go:build unix

package agent

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
)

func TestTokenFollowsTheLinksOfAKubernetesSecret(t *testing.T) {
	withTokenRig(t, func(t *testing.T, r *tokenRig) {
		dir := filepath.Dir(r.tokenPath)
		r.must(os.Remove(r.tokenPath))
		r.must(os.Symlink("..data/token", r.tokenPath))
		for _, token := range []string{"second", "third"} {
			version := clitest.Mkdir(t, filepath.Join(dir, ".."+token), 0o700)
			r.write(filepath.Join(version, "token"), token)
			r.must(os.Symlink(".."+token, filepath.Join(dir, "..data_tmp")))
			r.must(os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
			r.wantOnly(token)
		}
		r.wantOnly("third", "first", "second")
	})
}

func TestWorldReadableTokenIsNotFollowed(t *testing.T) {
	wantTokenKeptWhile(t, "every user may read it", func(r *tokenRig) {
		clitest.Chmod(r.t, r.tokenPath, 0o644)
		r.write(r.tokenPath, "other")
	})
}

func replaceTokenFileWithDevice(r *tokenRig) {
	r.must(os.Remove(r.tokenPath))
	r.must(os.Symlink(os.DevNull, r.tokenPath))
}

func TestStreamIsNotReadAsATokenFileAgain(t *testing.T) {
	wantTokenKeptWhile(t, "is a pipe or a device", replaceTokenFileWithDevice)
	withTokenRig(t, func(_ *testing.T, r *tokenRig) {
		r.change("second")
		replaceTokenFileWithDevice(r)
		r.wantReload("second", http.StatusOK, `"changed":["token"]`)
		r.wantOnly("second", "first")
		r.wantWarnings(0)
	})
}

func TestReloadDoesNotBringAReplacedMetricsTokenBack(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.changeFile(metricsPath, "next")
		r.must(os.Remove(metricsPath))
		r.must(os.Symlink(os.DevNull, metricsPath))
		r.wantReload("first", http.StatusOK, "changed")
		r.wantMetricsOnly("next")
		r.wantOnly("first", "reader")
	})
}
