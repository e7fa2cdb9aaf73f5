//go:build unix

package browser

import (
	"encoding/json"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// Each round kills two agents and pauses two, until the observer has declared them down.
func TestVerdicts(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i"}
	c := newCluster(t, names...)
	tally := make(map[string]int)
	for range 25 {
		c.prints("All 10 members are alive", "top")
		names = append(names[4:], names[:4]...)
		began := time.Now()
		c.failAndRecover(names[:2], names[2:4])
		for i, want := range []string{"right", "right", "wrong", "wrong"} {
			got := c.judgement(names[i], began)
			if tally["want "+want+", got "+got]++; got != want && got != "not known" {
				t.Errorf("want %s:\n%s", want, c.run("why", names[i]))
			}
		}
	}
	t.Log(tally)
}

func (c *cluster) failAndRecover(killed, paused []string) {
	for i := range killed {
		c.agents[killed[i]].Kill()
		c.agents[paused[i]].Signal(syscall.SIGSTOP)
	}
	for _, name := range killed {
		c.prints(" is down, ", "why", name)
		c.start(name)
	}
	for _, name := range paused {
		c.prints(" is down, ", "why", name)
		c.agents[name].Signal(syscall.SIGCONT)
	}
}

// judgement waits until a member is back, and returns the word for its first verdict after a time.
func (c *cluster) judgement(name string, after time.Time) (word string) {
	c.prints(" is alive, ", "why", name)
	var why struct {
		Episodes []struct {
			Word string
			Down time.Time
		}
	}
	assert.Must(c.t, json.Unmarshal([]byte(c.run("why", name, "-o", "json")), &why))
	for _, e := range why.Episodes {
		if e.Down.After(after) {
			word = e.Word
		}
	}
	return word
}
