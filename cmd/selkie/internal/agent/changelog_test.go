package agent

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// logChangesTo restarts the API of an agent with a log of changes.
func (r *leaseRig) logChangesTo(w io.Writer) {
	r.err = w
	r.changes, _ = r.changeLog()
	r.registry = newRegistry(r.announcer, netip.Addr{}, r.log)
	r.startAPI(false, ampleFiles)
}

func TestLogOfChangesHasNoRenewalsSecretsOrForgedLines(t *testing.T) {
	for _, format := range FormatWords {
		config := fmt.Sprintf("voters = [\"a\"]\nlog-level = \"error\"\nlog-format = %q", format)
		withLeaseRigs(t, "a", config, func(t *testing.T, rigs []*leaseRig) {
			a := rigs[0]
			awaitGrants(t, a)
			var log lockedLog
			a.logChangesTo(&log)
			defer a.registry.close()
			const claim = `{"holder":"h","secret":"PRIVATE-SECRET"}`
			for range 3 {
				a.request(http.MethodPost, "/api/v1/leases/backup", claim)
				a.request(http.MethodPost, "/api/v1/leases/backup", `{"holder":"standby"}`)
				a.request(http.MethodPost, "/api/v1/register", `{"service":"web","addr":"80","ttl_seconds":30}`)
			}
			a.request(http.MethodPost, "/api/v1/register", `{"service":"web","addr":"80","ttl_seconds":1}`)
			a.request(http.MethodDelete, "/api/v1/leases/backup", claim)
			a.request(http.MethodPost, "/api/v1/tags", `{"set":{"zone":"PRIVATE"}}`)
			a.request(http.MethodPost, "/api/v1/keys/use", `{"id":"PRIVATE"}`)
			a.request(http.MethodPost, "/api/v1/maps/a%0Ab", `{"key":"\r\n\u001b[2K\u2028 INF change"}`)
			synctest.Wait()
			text := log.String()
			wantTexts(t, text, "backup", "web", "zone", "192.0.2.1")
			if strings.Count(text, "\n") != 7 || strings.ContainsAny(text, "\r\x1b\u2028") || strings.Contains(text, "PRIVATE") {
				t.Errorf("the log is:\n%s", text)
			}
		})
	}
}

func TestSlowLogOfChangesDelaysNoRequestAndCountsItsLosses(t *testing.T) {
	long.Only(t)
	withLeaseRigs(t, "a", "", func(t *testing.T, rigs []*leaseRig) {
		reader, writer := io.Pipe()
		defer reader.Close()
		rigs[0].logChangesTo(writer)
		const writes = 2000
		for range writes {
			wantTexts(t, rigs[0].request(http.MethodPost, "/api/v1/maps/m", `{"key":"k"}`), "200")
		}
		var log lockedLog
		go io.Copy(&log, reader)
		synctest.Wait()
		logged := strings.Count(log.String(), "key=k")
		wantTexts(t, log.String(), fmt.Sprintf("log=changes dropped=%d\n", writes-logged))
	})
}
