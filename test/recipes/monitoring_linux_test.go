package recipes

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestPrometheusScrapesAgentsAsTheManualSays(t *testing.T) {
	t.Parallel()
	all := newMachines(t, "prometheus 10.0.0.4", "web-1 10.0.0.5", "web-2 10.0.0.6", "web-3 10.0.0.7")
	monitor, page := all[0], strings.ReplaceAll(shipped(t, "docs/agent/monitoring.md"), "\\\n", "")
	monitor.run("selkie", "keygen", "/key")
	for _, m := range all[1:] {
		m.write("/etc/selkie/key", mustRead(t, monitor.outside("/key")), 0o600)
		m.write("/metrics-token", "metrics-secret\n", 0o600)
		line := strings.NewReplacer("10.0.0.5", m.ip.String(), "web-1", m.name).Replace(part(t, page, `^(selkie agent .*)`))
		m.startAgent(strings.Fields(line)...)
		m.run("selkie", "members") // through the socket, without a token
	}
	monitor.write("/metrics-token", "metrics-secret\n", 0o600)
	monitor.write("/alerts.yml", shipped(t, "deploy/prometheus/alerts.yml"), 0o644)
	monitor.write("/prometheus.yml", strings.Replace(part(t, page, "(?s)^```yaml\n(.*?)^```"), "15s", "1s", 1), 0o644)
	monitor.startProgram("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")
	c := monitor.client()
	eventually(t, func() error {
		<-time.After(200 * time.Millisecond)
		body, err := fetch(c, "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(`selkie_members{state="alive"} == 3`))
		if strings.Count(body, `"instance"`) != 3 {
			return errors.Join(fmt.Errorf("not every agent reports three members: %s", body), err)
		}
		return nil
	})
}
