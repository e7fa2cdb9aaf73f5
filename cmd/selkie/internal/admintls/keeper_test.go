package admintls

import (
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// A rig has a keeper that follows two files, in virtual time.
type rig struct {
	*Keeper
	t         *testing.T
	files     Files
	ca, first *certtest.Cert
	isHung    atomic.Bool
}

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, ca: certtest.NewCA("root").Issue(certtest.CA("intermediate"))}
		r.first = r.issue(0, 1000*time.Second)
		r.files.Cert, r.files.Key, _ = r.first.Write(t.TempDir(), r.ca)
		pair, err := r.files.Load()
		assert.Must(t, err)
		r.Keeper = NewKeeper(pair, slog.New(slog.DiscardHandler))
		go r.Follow(t.Context(), func() Files {
			if r.isHung.Load() {
				<-t.Context().Done()
			}
			return r.files
		})
		r.want(r.first, "")
		test(r)
	})
}

func (r *rig) issue(from, until time.Duration) *certtest.Cert {
	template := certtest.Member()
	template.NotBefore = time.Now().Add(from)
	template.NotAfter = time.Now().Add(until)
	return r.ca.Issue(template)
}

// want checks the certificate and the problem after two readings.
func (r *rig) want(served *certtest.Cert, problem string) {
	r.t.Helper()
	synctest.Sleep(2 * pollInterval)
	assert.Equal(r.t, "the certificate", r.Certificate().Leaf.SerialNumber, served.SerialNumber)
	assert.Equal(r.t, "the length of its chain", len(r.Certificate().Certificate), 2)
	if got, _ := r.Problem(); !strings.Contains(got, problem) || (got == "") != (problem == "") {
		r.t.Errorf("the problem is %q, want %q", got, problem)
	}
}

func TestLastGoodPairStaysUntilARenewalIsComplete(t *testing.T) {
	withRig(t, func(r *rig) {
		next := r.issue(0, time.Hour)
		assert.Must(r.t, os.Remove(r.files.Cert))
		r.want(r.first, "unusable")
		assert.Must(r.t, os.WriteFile(r.files.Cert, next.PEM()[:len(next.PEM())-100], 0o600))
		r.want(r.first, "cut off")
		assert.Must(r.t, os.WriteFile(r.files.Cert, next.PEM(), 0o600))
		r.want(r.first, "does not match")
		assert.Must(r.t, os.WriteFile(r.files.Key, next.KeyPEM(), 0o600))
		if runtime.GOOS != "windows" {
			assert.Must(r.t, os.Chmod(r.files.Key, 0o644))
			r.want(r.first, "every user may read")
			assert.Must(r.t, os.Chmod(r.files.Key, 0o600))
		}
		r.want(next, "")
	})
}

func TestRenewalIsUsedOnlyOnceItIsValid(t *testing.T) {
	withRig(t, func(r *rig) {
		r.issue(-time.Hour, -time.Minute).Write(filepath.Dir(r.files.Cert), r.ca)
		r.want(r.first, "valid only from")
		nameless := certtest.Member()
		nameless.DNSNames = nil
		r.ca.Issue(nameless).Write(filepath.Dir(r.files.Cert), r.ca)
		r.want(r.first, "no subject alternative name")
		early := r.issue(10*time.Second, time.Hour)
		early.Write(filepath.Dir(r.files.Cert), r.ca)
		r.want(r.first, "valid only from")
		time.Sleep(10 * time.Second)
		r.want(early, "")
	})
}

func TestExpiryIsReportedInTimeEvenIfTheDiskHangs(t *testing.T) {
	withRig(t, func(r *rig) {
		r.isHung.Store(true)
		time.Sleep(940 * time.Second)
		r.want(r.first, "")
		time.Sleep(10 * time.Second)
		r.want(r.first, "expires at")
		time.Sleep(time.Minute)
		r.want(r.first, "expired at")
	})
}
