package releases

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestMetricsAreKept(t *testing.T) { guard(t, "metrics", metrics, lost) }

// metrics returns the names, types and labels of the metrics. It takes the values of labels while
// the agent is alone, because traffic adds some by chance.
func metrics(t *testing.T, v *Version) names {
	found := make(names)
	c := NewCluster(t)
	a := c.Add(v, "--service=web=8080", "--check=web=exec=true", "--dns", c.ip+":8653", "--may-vote")
	scrape(t, a, found, true)
	c.Add(v)
	c.Join()
	awaitEvent(t, a, "up")
	scrape(t, a, found, false)
	return found
}

func scrape(t *testing.T, a *Agent, found names, withValues bool) {
	body, err := a.socket().Open(t.Context(), http.MethodGet, "/metrics", nil)
	assert.Must(t, err)
	defer body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(body)
	assert.Must(t, err)
	for name, family := range families {
		found[name+" "+strings.ToLower(family.GetType().String())] = true
		for _, metric := range family.GetMetric() {
			for _, label := range metric.GetLabel() {
				found[fmt.Sprintf("%s{%s}", name, label.GetName())] = true
				if withValues && !strings.HasSuffix(name, "_info") {
					found[fmt.Sprintf("%s{%s=%q}", name, label.GetName(), label.GetValue())] = true
				}
			}
		}
	}
}
