package swim_test

import (
	"fmt"
	"log"
	"math/rand/v2"
	"net/netip"
	"os"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A printer is a runtime that only says what a real one would do.
type printer struct{}

func (printer) Now() swim.Instant { return 0 }
func (printer) Dial(swim.ID)      {}
func (printer) Notify(note swim.Notification[swim.ID]) {
	fmt.Fprintln(os.Stdout, "tell the program:", note.Kind)
}
func (printer) SendTo(to swim.ID, _ []byte) { fmt.Fprintln(os.Stdout, "send a packet to", to.Addr()) }

func (printer) SubmitAfter(event swim.Timer[swim.ID], _ time.Duration) {
	fmt.Fprintln(os.Stdout, "call HandleTimer later with", event)
}

func exampleID(address string) swim.ID {
	id, err := swim.NewID(netip.MustParseAddrPort(address), 1)
	if err != nil {
		log.Fatal(err)
	}
	return id
}

// The core does nothing by itself. Each input asks the runtime for its effects.
func ExampleRuntime() {
	core, err := swim.New(exampleID("10.0.0.2:7946"), swim.LAN(10), swim.Compact(), rand.New(rand.NewPCG(1, 2)))
	if err != nil {
		log.Fatal(err)
	}
	if err := core.Announce(exampleID("10.0.0.1:7946"), printer{}); err != nil {
		log.Fatal(err)
	}
	// Output:
	// send a packet to 10.0.0.1:7946
	// call HandleTimer later with announce-down
}

// highScores keeps the highest score of each player. A payload is the name and the score.
type highScores map[string]uint64

func (highScores) Wants(swim.Member[swim.ID]) bool { return true }

func (h highScores) Receive(item []byte, _ swim.ID) (key swim.Key, spread bool, err error) {
	_, err = fmt.Sscan(string(item), &key.Name, &key.Version)
	if err != nil || key.Version <= h[key.Name] {
		return key, false, err
	}
	h[key.Name] = key.Version
	return key, true, nil
}

// A handler gets the member's own payloads and those that arrive. It decides which are new, and
// which replace each other.
func ExampleBroadcastHandler() {
	core, err := swim.NewWithHandler(exampleID("10.0.0.2:7946"), swim.LAN(10), swim.Compact(), rand.New(rand.NewPCG(1, 2)), highScores{})
	if err != nil {
		log.Fatal(err)
	}
	out := swim.NewOutbox[swim.ID](func() swim.Instant { return 0 })
	for _, payload := range []string{"red 10", "red 30", "red 20"} {
		isNew, err := core.AddBroadcast([]byte(payload), out)
		fmt.Println(payload, isNew, err)
	}
	fmt.Println(core.Stats().Broadcasts, "payload waits")
	// Output:
	// red 10 true <nil>
	// red 30 true <nil>
	// red 20 false <nil>
	// 1 payload waits
}
