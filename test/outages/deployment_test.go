package outages

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// Six of nine servers lose power. Later the other three stop being endpoints in turn.
func TestDeadServersStayAwayWhileTheSurvivorsChange(t *testing.T) {
	t.Parallel()
	failing := nodetest.Web
	failing.Failure = "the check fails"
	for name, change := range map[string]func(*selkie.Node) error{
		"a drain":        func(n *selkie.Node) error { return n.Drain("deployment") },
		"a failed check": func(n *selkie.Node) error { return n.Offer(failing) },
		"a departure":    func(n *selkie.Node) error { return n.Leave(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			layout{size: 10, callers: 1, isYoung: true}.eachSeed(t, func(s *site) {
				dead, survivors := s.drawServers(6)
				s.powerOff(dead)
				time.Sleep(90 * time.Second)
				survivors = slices.DeleteFunc(survivors, func(i int) bool { return i < s.callers })
				for _, i := range survivors[:2] {
					assert.Must(s.t, change(s.nodes[i]))
					for range 2000 {
						synctest.Wait()
						endpoints := s.resolve(0, "web")
						if slices.ContainsFunc(endpoints, func(i int) bool { return slices.Contains(dead, i) }) {
							s.t.Fatalf("after the change at member %d, the caller gets %v, of which %v are dead", i, endpoints, dead)
						}
						time.Sleep(time.Millisecond)
					}
				}
			})
		})
	}
}
