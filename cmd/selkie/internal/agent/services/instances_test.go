package services

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/nodetest"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func readOffers(services, checks, options string) (Offers, error) {
	offers, err := ParseOffers(strings.Fields(services))
	if err == nil {
		err = AddChecks(offers, strings.Fields(checks))
	}
	if err == nil {
		err = AddCheckOptions(offers, strings.Fields(options))
	}
	return offers, err
}

func TestMistakesInLabelsAndInstancesAreExplained(t *testing.T) {
	for settings, want := range map[[3]string]string{
		{"Blue.web=1"}:                                  `"Blue" is not a valid label`,
		{".web=1"}:                                      "put a dot after each label",
		{"a,b.web=1"}:                                   "put a dot after each label",
		{"a..web=1"}:                                    `"" is not a valid label`,
		{"a.b.c.d.e.f.g.h.i.web=1"}:                     "at most 8 labels",
		{"blue.member=1"}:                               "another meaning in DNS",
		{"blue.web=1 green.web=0.0.0.0:1"}:              "twice",
		{"web=1 web=2", "web=exec=a"}:                   "web:PORT=TARGET",
		{"web=1 web=2", "web:3=exec=a"}:                 "no such service",
		{"web=1", "web=exec=a", "web.failures=0"}:       "from 1 to 1000",
		{"web=1", "web=exec=a", "web.standby=yes"}:      "true or false",
		{"web=1", "web=exec=a", "web.skip-verify=true"}: "only an https:// check",
		{"web=10.0.0.9:1", "web=exec=a", "web:10.0.0.9:1.failures=3 web.failures=4"}: "twice",
	} {
		_, err := readOffers(settings[0], settings[1], settings[2])
		clitest.WantError(t, settings[0], err, want)
	}
}

func TestInstanceKeepsItsStateWhenAnotherComesAndItsLabelsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		assert.Must(t, b.set(time.Minute, "blue.web=2", "web=exec=a"))
		b.after(time.Second, "web:2")
		b.failWith("timeout")
		assert.Must(t, b.set(time.Minute, "green.web=1 live.web=2", "web:1=exec=b web:2=exec=a"))
		b.after(time.Second, "web:1 not checked yet, web:2")
		set, err := b.node.Resolve(t.Context(), "live.web")
		assert.Must(t, err)
		assert.Equal(t, "the labels", set.All()[0].Labels, "live")
	})
}

func TestCheckConfirmsAChangeWithinTwoSeconds(t *testing.T) {
	for options, c := range map[string]struct {
		confirmed time.Duration
		failure   string
	}{
		"":                 {2 * time.Second, "web:1 refused"},
		"web.failures=1":   {0, "web:1 refused"},
		"web.failures=4":   {6 * time.Second, "web:1 refused"},
		"web.standby=true": {2 * time.Second, "web:1 standby: refused"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newCheckBench(t)
			offers, err := readOffers("web=1", "web=exec=a", options)
			assert.Must(t, err)
			assert.Must(t, b.configure(offers, time.Minute))
			b.after(time.Second, "web:1")
			b.failWith("refused")
			b.after(58*time.Second+c.confirmed, "web:1")
			b.after(time.Second, c.failure)
			runs := b.failWith("")
			b.after(61*time.Second, c.failure)
			b.after(time.Second, "web:1")
			assert.Equal(t, "the runs since the failure", b.failWith("")-runs, 2)
		})
	}
}

func TestCheckCanSkipTheVerificationOfACertificate(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	for options, want := range map[string]string{"web.skip-verify=false": "certificate not accepted", "web.skip-verify=true": ""} {
		offers, err := readOffers("web=1", "web="+server.URL, options)
		assert.Must(t, err)
		assert.Equal(t, options, offers["web"].check.Run(t.Context()).Failure, want)
	}
}

func TestLabelsMoveToANewAddressOnlyWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		assert.Must(t, b.set(time.Minute, "blue.web=1", "web=exec=a"))
		b.after(time.Second, "web:1")
		b.failWith("timeout")
		assert.Must(t, b.set(time.Minute, "green.web=2", "web=exec=b"))
		b.after(time.Second, "web:1")
		assert.Equal(t, "the green endpoints", len(nodetest.Usable(b.node, "green.web")), 0)
	})
}
