package server

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func TestPageIsSentToAnotherAgentOnlyForTheOutputOfACheck(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		t.Helper()
		s := New(a, Config{})
		for failure, rest := range map[string]string{"status 500": `,"output_needs":"agent"}`, servicetag.NotListening: "}"} {
			web := nodetest.Web
			web.Failure = failure
			assert.Must(t, b.Offer(web))
			time.Sleep(5 * time.Second)
			wantInAnswer(t, s, "overview/service?name=web", `"reason":"`+failure+`"`+rest)
		}
	})
}

func TestPageGetsWholeTagsAndSearchesSeveralSpellings(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		t.Helper()
		s := New(a, Config{})
		long := strings.Repeat("x", 200)
		assert.Must(t, b.SetTags(map[string]string{"note": long + "\x1b"}))
		for _, key := range []string{"one", "two", "three"} {
			assert.Must(t, b.Map("m").Set(key, []byte("value")))
		}
		time.Sleep(5 * time.Second)
		wantInAnswer(t, s, "why?member="+b.Self().Addr().String(), `"whole_tags":[["note","`+long+`\\x1b"]]`)
		wantInAnswer(t, s, "overview/maps?name=m&find=one&find=two", `"matches":2`)
		wantInAnswer(t, s, "overview/maps?name=m&find=", `"matches":3`)
		wantInAnswer(t, s, "overview/maps?name=m"+strings.Repeat("&find=a", 4), "at most 3 times")
	})
}

func TestFailureThatReadsLikeAReplicaServesNoLabelThatItsInstanceLacks(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		t.Helper()
		s := New(a, Config{})
		web := nodetest.Web
		web.Failure = servicetag.WithReplicaMark(servicetag.IdleStandby)
		assert.Must(t, b.Offer(web))
		time.Sleep(5 * time.Second)
		wantInAnswer(t, s, "overview/service?name=web", `"state":"not usable"`)
		wantInAnswer(t, s, "overview", web.Failure)

		web.Labels = servicetag.ReadLabel
		assert.Must(t, b.Offer(web))
		time.Sleep(5 * time.Second)
		wantInAnswer(t, s, "services/web?all=true", `"only_for":"ro"`)
	})
}
