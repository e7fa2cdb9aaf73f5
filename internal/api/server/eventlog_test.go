package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

// eventAt returns an event about the member at an address.
func eventAt(kind selkie.EventKind, at string, state selkie.State) selkie.Event {
	id, err := swim.NewID(netip.MustParseAddrPort(at), 1)
	if err != nil {
		panic(err)
	}
	return selkie.Event{Kind: kind, Member: selkie.Member{ID: id, State: state}}
}

func TestEventLogIsBounded(t *testing.T) {
	long.Only(t)
	l := NewEventLog()
	l.begin(nil)
	start := l.next
	for i := range maxEvents + 10 {
		l.note(eventAt(selkie.EventUp, fmt.Sprintf("10.0.0.1:%d", i+1), selkie.Alive))
	}
	events, more, complete := l.after(start)
	if complete || len(events) != maxEvents || events[0].Addr != "10.0.0.1:11" {
		t.Errorf("complete %v, %d events", complete, len(events))
	}
	if _, _, complete := l.after(events[0].number); !complete {
		t.Error("not complete from the first one that is kept")
	}
	l.note(eventAt(selkie.EventUp, "10.0.0.2:1", selkie.Alive))
	<-more // is closed
	id, err := swim.NewID(netip.MustParseAddrPort("10.0.0.1:1"), 1)
	if err != nil {
		t.Fatal(err)
	}
	for range 20 {
		l.Deliver(api.KindMessage, id, bytes.Repeat([]byte{0xff}, 1<<20))
		if l.kept.details.bytes > maxEventBytes {
			t.Fatalf("%d bytes are kept", l.kept.details.bytes)
		}
	}
	if n := len(l.kept.details.events); n > 16 || n == 0 {
		t.Errorf("%d large events are kept", n)
	}
}

// TestPayloadsTakeTheRoomOfNoDeath: however many payloads there are, a client that reconnects gets the
// death, and a snapshot for the lost events.
func TestPayloadsTakeTheRoomOfNoDeath(t *testing.T) {
	h, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	log := s.events
	r := listen(t, h.URL, "")
	id, _ := r.next(t)
	r.close()
	from, err := swim.NewID(netip.MustParseAddrPort("10.0.0.2:1"), 1)
	if err != nil {
		t.Fatal(err)
	}
	log.Deliver(api.KindBroadcast, from, []byte("first"))
	log.note(eventAt(selkie.EventDown, "10.0.0.3:1", selkie.Down))
	for range maxEvents {
		log.Deliver(api.KindBroadcast, from, []byte("later"))
	}
	r = listen(t, h.URL, id)
	kinds := make(map[string]int)
	for range maxEvents + 2 {
		again, e := r.next(t)
		if kinds[e.Kind]++; e.Kind != "snapshot" && again != id {
			t.Fatalf("who breaks off after %s and comes back with %s misses the snapshot", e.Kind, again)
		}
	}
	if kinds["down"] != 1 || kinds[api.KindBroadcast] != maxEvents || kinds["snapshot"] != 1 {
		t.Errorf("got %v", kinds)
	}
}

// TestNoDeathIsMissedWhenEventsCameTooQuickly: the events are derived from a snapshot.
func TestNoDeathIsMissedWhenEventsCameTooQuickly(t *testing.T) {
	member := func(at string, generation uint64, state selkie.State) selkie.Member {
		id, err := swim.NewID(netip.MustParseAddrPort(at), generation)
		if err != nil {
			t.Fatal(err)
		}
		return selkie.Member{ID: id, State: state}
	}
	l := NewEventLog()
	l.begin([]selkie.Member{
		member("10.0.0.1:1", 1, selkie.Alive), member("10.0.0.2:1", 1, selkie.Suspect), member("10.0.0.3:1", 1, selkie.Alive),
		member("10.0.0.4:1", 1, selkie.Down), member("10.0.0.5:1", 1, selkie.Alive), member("10.0.0.7:1", 1, selkie.Left),
	})
	changes := l.catchUp(selkie.Event{Time: time.Now(), Members: []selkie.Member{
		member("10.0.0.1:1", 1, selkie.Alive), member("10.0.0.2:1", 1, selkie.Down), member("10.0.0.3:1", 1, selkie.Left),
		member("10.0.0.4:1", 2, selkie.Alive), member("10.0.0.5:1", 2, selkie.Alive), member("10.0.0.6:1", 1, selkie.Alive),
	}})
	var got []string
	events, _, _ := l.after(1)
	for _, e := range events {
		got = append(got, e.Kind+" "+e.Addr)
	}
	want := []string{"down 10.0.0.2:1", "left 10.0.0.3:1", "up 10.0.0.4:1", "restarted 10.0.0.5:1", "up 10.0.0.6:1", "forgotten 10.0.0.7:1"}
	if !slices.Equal(got, want) || changes != len(want) {
		t.Errorf("%d changes: %v, want %v", changes, got, want)
	}
}

func TestEventLogForgetsWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		start := func(at string, seeds ...string) *selkie.Node {
			conn, err := network.Listen(netip.MustParseAddrPort(at))
			if err != nil {
				t.Fatal(err)
			}
			p := swim.Local()
			p.ForgetAfter = time.Minute
			node, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, Seeds: seeds, Protocol: p})
			if err != nil {
				t.Fatal(err)
			}
			return node
		}
		node := start("10.0.0.1:1")
		l := NewEventLog()
		go l.Follow(node, slog.New(slog.DiscardHandler))
		count := func() int {
			l.mu.Lock()
			defer l.mu.Unlock()
			return len(l.members)
		}
		for i := range 20 {
			other := start(fmt.Sprintf("10.0.1.%d:1", i+1), "10.0.0.1:1")
			time.Sleep(time.Second)
			if err := other.Leave(t.Context()); err != nil {
				t.Error(err)
			}
			other.Close()
		}
		if got := count(); got != 21 {
			t.Errorf("it knows %d members, want 21", got)
		}
		time.Sleep(time.Minute + 5*time.Second)
		if got := count(); got != 1 {
			t.Errorf("it knows %d members, and the node knows itself alone", got)
		}
		node.Close()
		<-l.ended
	})
}

// A reader reads a stream of events.
type reader struct {
	lines *bufio.Scanner
	close context.CancelFunc
}

func listen(t *testing.T, url, last string) *reader {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/api/v1/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	if last != "" {
		req.Header.Set("Last-Event-ID", last)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return &reader{bufio.NewScanner(resp.Body), cancel}
}

// next returns the next event and its id.
func (r *reader) next(t *testing.T) (id string, e client.Event) {
	t.Helper()
	for r.lines.Scan() {
		if text, ok := strings.CutPrefix(r.lines.Text(), "id: "); ok {
			id = text
		}
		if text, ok := strings.CutPrefix(r.lines.Text(), "data: "); ok {
			if err := json.Unmarshal([]byte(text), &e); err != nil {
				t.Fatal(err)
			}
			return id, e
		}
	}
	t.Fatalf("the stream ended: %v", r.lines.Err())
	return "", e
}

func TestClientThatReconnectsMissesNothing(t *testing.T) {
	h, s := serverFor(t, mem.NewNetwork(), "10.0.0.1:1", Config{})
	log, node := s.events, s.node
	note := func(i int) {
		log.note(eventAt(selkie.EventUp, fmt.Sprintf("10.0.1.%d:1", i), selkie.Alive))
	}
	r := listen(t, h.URL, "")
	_, e := r.next(t)
	if e.Kind != "snapshot" || len(e.Members) != 1 || !e.Members[0].Self {
		t.Errorf("first came %+v", e)
	}
	note(1)
	id, e := r.next(t)
	if e.Member.Addr().String() != "10.0.1.1:1" {
		t.Errorf("then came %+v", e)
	}
	r.close()
	note(2)
	note(3)
	r = listen(t, h.URL, id)
	for _, want := range []string{"10.0.1.2:1", "10.0.1.3:1"} {
		if _, e := r.next(t); e.Kind != "up" || e.Member.Addr().String() != want {
			t.Errorf("got %+v, want %s", e, want)
		}
	}
	for _, unknown := range []string{"other-1", "nonsense", log.process + "-x", log.process + "-999999", log.process + "-0"} {
		if _, e := listen(t, h.URL, unknown).next(t); e.Kind != "snapshot" || len(e.Members) != 4 {
			t.Errorf("%s: got %s with %d members", unknown, e.Kind, len(e.Members))
		}
	}
	for i := range maxEvents {
		note(i % 100)
	}
	r = listen(t, h.URL, id)
	for range maxEvents {
		if _, e := r.next(t); e.Kind != "up" {
			t.Fatalf("of what is still there came %+v", e)
		}
	}
	if _, e := r.next(t); e.Kind != "snapshot" {
		t.Errorf("too late for some: got %+v", e)
	}
	node.Close()
	for r.lines.Scan() { // it ends
	}
}
