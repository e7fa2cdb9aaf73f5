package voting

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/transcript"
)

// TestTranscripts runs the files in testdata. Their commands are those of [world.do], and "run
// DURATION", which shows the plans that are committed, and the hosts that have a lease afterwards.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, "testdata", func(t *testing.T) transcript.Interpreter {
		w := newWorld(t, 1)
		return func(words []string) []string {
			if words[0] != "run" {
				w.do(words[0], words[1:]...)
				return nil
			}
			d, err := time.ParseDuration(words[1])
			assert.Must(t, err)
			w.log = nil
			w.run(d)
			return append(w.log, strings.TrimSpace("with a lease: "+strings.Join(w.servers(), " ")))
		}
	})
}

// do carries out a command for some machines.
func (w *world) do(command string, names ...string) {
	w.logf("%s %s", command, strings.Join(names, " "))
	if command == "heal" {
		w.heal()
	}
	for _, name := range names {
		switch h := w.on(name); command {
		case "start": // It replaces the former process of the machine.
			w.start(name)
		case "crash": // The machine refuses connections.
			h.crash()
		case "vanish": // The machine falls silent.
			h.isRunning = false
		case "refuse": // The host runs behind a proxy that has crashed.
			h.refuses = true
		case "partition":
			h.side = 1
		case "leave":
			h.leavesAt = w.now.Add(leaveTime)
		case "remove":
			h.ended = Removed
		default:
			w.t.Fatalf("%q is no command", command)
		}
	}
}
