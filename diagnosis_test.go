package selkie

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/transport/mem"
)

func TestSteppedClockIsToldFromOneThatIsSlewed(t *testing.T) {
	var c clockSteps
	monotonic, wall := time.Duration(0), time.Duration(0)
	for _, c2 := range []struct{ moved, want time.Duration }{
		{0, 0}, {time.Hour, time.Hour}, {0, 0}, {100 * time.Millisecond, 0}, {-time.Hour, -time.Hour}, {-100 * time.Millisecond, 0}, {0, 0},
	} {
		monotonic += 5 * time.Second
		wall += 5*time.Second + c2.moved
		if got := c.next(wall, monotonic); got != c2.want {
			t.Errorf("after %v the clock was stepped by %v, want %v", monotonic, got, c2.want)
		}
	}
	for range 10_000 { // a tenth faster, for long
		monotonic += 5 * time.Second
		wall += 5500 * time.Millisecond
		if got := c.next(wall, monotonic); got != 0 {
			t.Fatalf("slewed, and a step of %v", got)
		}
	}
}

// TestSlowOwnerLearnsWhatWasLost, and a message that was sent to it alone is not
// lost because of broadcasts.
func TestSlowOwnerLearnsWhatWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		slow := make(chan struct{})
		said := make(chan string, 10)
		node := start(t, network, addr(0), func(c *Config) { c.EventBuffer = 10 })
		receive(node, func(m Message) {
			if m.Kind == KindBroadcast {
				<-slow
			} else {
				said <- string(m.Payload)
			}
		})
		other := start(t, network, addr(1), seeds(addr(0)))
		time.Sleep(5 * time.Second)
		for i := range 31 { // one is being handled, ten wait
			if err := other.Broadcast(fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if err := other.Send(t.Context(), node.Self().ID, []byte("important")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := problemOf(node, ProblemLost); !strings.HasSuffix(got, "start: 20 broadcasts") {
			t.Errorf("it says %q, %+v", got, node.Stats())
		}
		close(slow)
		time.Sleep(time.Second)
		if len(said) != 1 || <-said != "important" {
			t.Errorf("%d more messages came", len(said))
		}
		if time.Sleep(problemMemory); problemOf(node, ProblemLost) != "" {
			t.Errorf("it says still %q", problemOf(node, ProblemLost))
		}
	})
}
