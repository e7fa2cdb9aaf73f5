package recipes

import (
	"os/exec"
	"strings"
	"testing"
)

func TestClientsReachTheAgentOverHTTPSAsTheManualSays(t *testing.T) {
	t.Parallel()
	s := newIdleSite(t, 1, "METRICS_TOKEN", discoveryToken, "--service web=8080 ", "--service live.web=8080 ")
	m := s.balancer
	page := strings.ReplaceAll(shipped(t, "docs/agent/configure.md"), "\\\n", "")
	programPath(t, "openssl")
	script := part(t, page, "^(newkey=[^`]*)") + part(t, page, "^(openssl req .* -keyout api.key[^`]*)")
	sh := exec.CommandContext(t.Context(), "sh", "-ec", script)
	sh.Dir = m.root
	said, err := sh.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	m.write("/metrics-token", discoveryToken, 0o600)
	m.write("/read-token", "read"+discoveryToken, 0o600)
	m.write("/app-token", "app"+discoveryToken, 0o600)
	const ownFlags = " --bind 10.0.0.5 --insecure --metrics-token-file metrics-token --app-token-file app-token"
	m.startAgent(strings.Fields(part(t, page, `^(selkie agent --admin https:.*)`) + ownFlags)...)
	m.run(strings.Fields(part(t, page, `^(selkie members --admin https:.*)`))...)
	web := s.startBackend(s.machines[0])

	// The page has the lines to add to the configurations of the other guides.
	scheme := part(t, page, "`(scheme: [^`]*)`")
	prometheusCA := part(t, page, "`(tls_config: [^`]*)`")
	traefikCA := part(t, page, "`(tls: [^`]*)`")
	s.guide = strings.NewReplacer(
		"url: http://10.0.0.5:7947", prometheusCA+"\n        url: https://10.0.0.5:7947",
		"endpoint: http://10.0.0.5:7947", traefikCA+"\n    endpoint: https://10.0.0.5:7947",
	).Replace(s.guide)
	config := part(t, shipped(t, "docs/agent/monitoring.md"), "(?s)^```yaml\n(.*?)^```")
	config += "    " + scheme + "\n    " + prometheusCA
	config += strings.TrimPrefix(s.recipe("scrape_configs:"), "scrape_configs:")
	m.write("/prometheus.yml", strings.Replace(config, "15s", "1s", 1), 0o644)
	m.write("/alerts.yml", shipped(t, "deploy/prometheus/alerts.yml"), 0o644)
	m.startProgram("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")
	traefik := s.startTraefik()

	m.checkSidecar("https://127.0.0.1:7947", "--ca-file", "api-ca.pem")
	withoutCA := m.startProgram("python3", "sidecar.py", "https://127.0.0.1:7947", "python", "8001", "settings", "--token-file", "app-token")
	withoutCA.await("CERTIFICATE_VERIFY_FAILED")
	withoutCA.Kill()

	c := m.client()
	awaitSample(t, c, `selkie_members{state="alive"} == 2 and on () up{job="web"} == 1`)
	eventually(t, func() error {
		body, err := fetch(c, traefik.url)
		if err == nil && !strings.Contains(body, web.server.addr.String()) {
			t.Errorf("Traefik answers %q", body)
		}
		return err
	})
}
