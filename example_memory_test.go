package selkie_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// These examples share the next three functions. The documentation shows such a function as a part
// of an example only if both are in the same file.

// start starts a member on an in-memory network, as the tests of your program can.
// It probes so rarely that a slow machine causes no suspicion.
func start(ctx context.Context, network *mem.Network, at string, cfg selkie.Config) *selkie.Node {
	conn, err := network.Listen(netip.MustParseAddrPort(at))
	if err != nil {
		log.Fatal(err)
	}
	cfg.Transport = conn
	cfg.Protocol.Period = time.Minute
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	return node
}

// pair starts two members that know each other, 10.0.0.1:7946 and 10.0.0.2:7946.
func pair(ctx context.Context, first, second selkie.Config) (a, b *selkie.Node) {
	network := mem.NewNetwork()
	a = start(ctx, network, "10.0.0.1:7946", first)
	b = start(ctx, network, "10.0.0.2:7946", second)
	if err := b.Join(ctx, "10.0.0.1:7946"); err != nil {
		log.Fatal(err)
	}
	wait(ctx, a, func() bool {
		_, ok := a.Member(b.Self().Addr())
		return ok
	})
	return a, b
}

// wait waits until something is true that events of a node make true.
func wait(ctx context.Context, node *selkie.Node, isTrue func() bool) {
	for range node.Watch(ctx) {
		if isTrue() {
			return
		}
	}
	log.Fatal("it did not become true")
}

// Join returns when the first of the seeds has answered. One that is not there
// does no harm; if none is, they are asked on.
func ExampleNode_Join() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork()
	second := start(ctx, network, "10.0.0.2:7946", selkie.Config{})
	defer second.Close()

	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	err := second.Join(short, "10.0.0.1:7946")
	fmt.Println(errors.Is(err, selkie.ErrNoSeed)) // the error says what may be the reason

	first := start(ctx, network, "10.0.0.1:7946", selkie.Config{})
	defer first.Close()
	fmt.Println(second.Join(ctx, "10.0.0.1:7946", "10.0.0.9:7946"))
	// Output:
	// true
	// <nil>
}

// A source finds members where only you know to look. Here the registry is empty at first,
// so it is asked again soon.
func ExampleSeedSource() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	network := mem.NewNetwork()
	first := start(ctx, network, "10.0.0.1:7946", selkie.Config{})
	defer first.Close()

	var registry []string
	second := start(ctx, network, "10.0.0.2:7946", selkie.Config{
		Sources: []selkie.SeedSource{{Name: "registry", Find: func(ctx context.Context) ([]string, error) {
			found := registry
			registry = []string{"10.0.0.1:7946"}
			return found, nil
		}}},
	})
	defer second.Close()
	for event := range second.Watch(ctx) {
		if event.Kind == selkie.EventUp {
			fmt.Println("found", event.Member.Addr())
			break
		}
	}
	// Output:
	// found 10.0.0.1:7946
}

// Members is a snapshot, sorted by address.
func ExampleNode_Members() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	for m := range first.Members() {
		fmt.Println(m.Addr(), m.State, m.Self)
	}
	// Output:
	// 10.0.0.1:7946 alive true
	// 10.0.0.2:7946 alive false
}

// Members that are down or have left are listed until they are forgotten.
func ExampleNode_Member() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	at := second.Self().Addr()
	m, ok := first.Member(at)
	fmt.Println(m, ok, m.State.Active())
	if err := second.Leave(ctx); err != nil {
		log.Fatal(err)
	}
	wait(ctx, first, func() bool { m, _ = first.Member(at); return !m.State.Active() })
	fmt.Println(m)
	_, ok = first.Member(netip.MustParseAddrPort("10.0.0.3:7946"))
	fmt.Println(ok)
	// Output:
	// 10.0.0.2:7946 alive true true
	// 10.0.0.2:7946 left
	// false
}

// The name and tags of a member follow it within a second.
func ExampleMember_Tags() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{
		Name: "nest-2",
		Tags: map[string]string{"zone": "north", "http": "10.0.0.2:8080"},
	})
	defer first.Close()
	defer second.Close()

	var m selkie.Member
	wait(ctx, first, func() bool { m, _ = first.Member(second.Self().Addr()); return m.Name() != "" })
	fmt.Println(m.Name())
	for key, value := range m.Tags() {
		fmt.Println(key, value)
	}
	// Output:
	// nest-2
	// http 10.0.0.2:8080
	// zone north
}

// SetTags replaces all tags.
func ExampleNode_SetTags() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{Tags: map[string]string{"state": "warming up"}})
	defer first.Close()
	defer second.Close()

	if err := second.SetTags(map[string]string{"state": "ready"}); err != nil {
		log.Fatal(err)
	}
	wait(ctx, first, func() bool {
		m, _ := first.Member(second.Self().Addr())
		state, _ := m.Tag("state")
		return state == "ready"
	})
	fmt.Println("the first one knows")
	// Output:
	// the first one knows
}

// A message of any size has arrived when Send returns without an error.
func ExampleNode_Send() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	arrived := make(chan string)
	go func() {
		for m := range second.Receive(ctx) {
			arrived <- fmt.Sprintf("%d bytes from %v", len(m.Payload), m.From.Addr())
		}
	}()
	for _, size := range []int{5, 100_000} {
		if err := first.Send(ctx, second.Self().ID, make([]byte, size)); err != nil {
			log.Fatal(err)
		}
		fmt.Println(<-arrived)
	}
	// Output:
	// 5 bytes from 10.0.0.1:7946
	// 100000 bytes from 10.0.0.1:7946
}

// All that others send comes out of one loop. A request is answered there, or later by any
// goroutine.
func ExampleNode_Receive() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	go func() {
		for m := range second.Receive(ctx) {
			switch m.Kind {
			case selkie.KindRequest:
				if err := m.Respond(bytes.ToUpper(m.Payload)); err != nil {
					log.Print(err)
				}
			case selkie.KindBroadcast, selkie.KindDirect:
				log.Printf("%v says %s", m.From.Addr(), m.Payload)
			}
		}
	}()
	answer, err := first.Request(ctx, second.Self().ID, []byte("hello"))
	fmt.Println(string(answer), err)
	// Output:
	// HELLO <nil>
}

// The second member has its topic from the start, and refuses a request with a reason that the
// caller can read.
func ExampleRefusedError() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{Topics: []string{"cache"}})
	defer first.Close()
	defer second.Close()

	go func() {
		for m := range second.Topic("cache").Receive(ctx) {
			if err := m.Refuse("still warming up"); err != nil {
				log.Print(err)
			}
		}
	}()
	_, err := first.Topic("cache").Request(ctx, second.Self().ID, []byte("user/7"))
	if refused, ok := errors.AsType[*selkie.RefusedError](err); ok {
		fmt.Println(refused.By.Addr(), "is", refused.Reason)
	}
	// Output:
	// 10.0.0.2:7946 is still warming up
}

// Members stands for everybody, and responses come in the order in which members answer.
func ExampleNode_RequestAll() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	for i, node := range []*selkie.Node{first, second} {
		go func() {
			for m := range node.Receive(ctx) {
				_ = m.Respond([]byte{byte(i + 1)})
			}
		}()
	}
	total := 0
	for r := range first.RequestAll(ctx, []byte("how many?"), first.Members()) {
		if r.Err != nil {
			log.Fatalf("%v: %v", r.Member, r.Err)
		}
		total += int(r.Payload[0])
	}
	fmt.Println(total)
	// Output:
	// 3
}

// Ping measures a round trip. It returns an error for an address without a member.
func ExampleNode_Ping() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	took, err := first.Ping(ctx, second.Self().ID)
	fmt.Println(0 <= took && took < time.Second, err)
	_, err = first.Ping(ctx, selkie.ID{})
	fmt.Println(errors.Is(err, selkie.ErrNotMember))
	// Output:
	// true <nil>
	// true
}

// A broadcast reaches all members that are there now.
func ExampleNode_Broadcast() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	if err := first.Broadcast([]byte("weather is fair")); err != nil {
		log.Fatal(err)
	}
	for m := range second.Receive(ctx) {
		fmt.Printf("%v: %s\n", m.From.Addr(), m.Payload)
		break
	}
	// Output:
	// 10.0.0.1:7946: weather is fair
}

// The first batch has the whole map, so a program knows when it has read all its settings.
func ExampleMap_WatchBatches() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node := start(ctx, mem.NewNetwork(), "10.0.0.1:7946", selkie.Config{})
	defer node.Close()

	settings := node.Map("settings")
	if err := errors.Join(settings.Set("rate", []byte("100")), settings.Set("burst", []byte("20"))); err != nil {
		log.Fatal(err)
	}
	for batch := range settings.WatchBatches(ctx) {
		for _, e := range batch {
			fmt.Printf("%s is %s\n", e.Key, e.Value)
		}
		fmt.Println("the settings are complete")
		break
	}
	// Output:
	// burst is 20
	// rate is 100
	// the settings are complete
}

// Keys lists the members that would be cut off if a key was used, or dropped.
func ExampleNode_Keys() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	key := selkie.NewKey()
	sealed := selkie.Config{Keys: []selkie.Key{key}}
	first, second := pair(ctx, sealed, sealed)
	defer first.Close()
	defer second.Close()

	// What keys a member has it says together with its name and tags.
	var statuses []selkie.KeyStatus
	wait(ctx, first, func() bool { statuses = first.Keys(); return len(statuses[0].Missing) == 0 })
	s := statuses[0]
	fmt.Println(s.ID == key.ID(), s.Held, s.Primary, s.Using)
	// Output:
	// true true true [10.0.0.2:7946 alive]
}

// A key is replaced in three steps, each on all members before the next one.
// docs/agent/encryption.md has more.
func ExampleNode_ReloadKeys() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	before, after := selkie.NewKey(), selkie.NewKey()
	sealed := selkie.Config{Keys: []selkie.Key{before}}
	first, second := pair(ctx, sealed, sealed)
	defer first.Close()
	defer second.Close()

	everywhere := func(keys ...selkie.Key) {
		for _, node := range []*selkie.Node{first, second} {
			if err := node.ReloadKeys(keys...); err != nil {
				log.Fatal(err)
			}
		}
	}
	status := func(key selkie.Key) (found selkie.KeyStatus) {
		for _, s := range first.Keys() {
			if s.ID == key.ID() {
				found = s
			}
		}
		return found
	}
	everywhere(before, after) // all accept it
	wait(ctx, first, func() bool { return len(status(after).Missing) == 0 })
	fmt.Println("nobody would be cut off")
	everywhere(after, before) // all use it
	wait(ctx, first, func() bool { return len(status(before).Using) == 0 })
	fmt.Println("nobody seals with the old one")
	everywhere(after) // the old one is good for nothing
	fmt.Println("held:", status(before).Held, status(after).Held)
	// Output:
	// nobody would be cut off
	// nobody seals with the old one
	// held: false true
}

// A node that has left is not down for the others. It may join again, under a new generation.
func ExampleNode_Leave() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	life := second.Self().ID
	if err := second.Leave(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(second.Self().State)
	if err := second.Join(ctx, "10.0.0.1:7946"); err != nil {
		log.Fatal(err)
	}
	fmt.Println(second.Self().State, second.Self().ID.Supersedes(life))
	// Output:
	// left
	// alive true
}

// With a directory of its own a member needs no seed after a restart, and begins a
// later life than the one before, whatever the clock says.
func ExampleConfig_dataDir() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "selkie")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	network := mem.NewNetwork()
	first := start(ctx, network, "10.0.0.1:7946", selkie.Config{})
	defer first.Close()
	second := start(ctx, network, "10.0.0.2:7946", selkie.Config{DataDir: dir})
	if err := second.Join(ctx, "10.0.0.1:7946"); err != nil {
		log.Fatal(err)
	}
	life := second.Self().ID
	if err := second.Close(); err != nil {
		log.Fatal(err)
	}

	second = start(ctx, network, "10.0.0.2:7946", selkie.Config{DataDir: dir})
	defer second.Close()
	for m := range second.Members() {
		fmt.Println(m)
	}
	fmt.Println(second.Self().ID.Supersedes(life))
	// Output:
	// 10.0.0.1:7946 alive
	// 10.0.0.2:7946 alive
	// true
}

// Counters only grow, and stay readable after Close.
func ExampleNode_Stats() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer second.Close()
	if err := first.Close(); err != nil {
		log.Fatal(err)
	}
	s := first.Stats()
	fmt.Println(s.Protocol.Alive, "other member, health score", s.Protocol.Health)
	fmt.Println(s.PacketsReceived > 0, s.SendErrors, s.EventsLost, s.Refused["cluster"])
	// Output:
	// 1 other member, health score 0
	// true 0 0 0
}

// The seeds list both members. The first one may start the cluster because nothing runs at the
// other address.
func ExampleNode_WaitReady() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork()
	cfg := selkie.Config{Seeds: []string{"10.0.0.1:7946", "10.0.0.2:7946"}, StrictBootstrap: true}

	for _, at := range cfg.Seeds {
		node := start(ctx, network, at, cfg)
		defer node.Close()
		if err := node.WaitReady(ctx); err != nil {
			log.Fatal(err) // it says why the node is not ready
		}
		fmt.Println(at, "is ready, and knows", len(node.Owners("job", 2)), "of 2 owners")
	}
	// Output:
	// 10.0.0.1:7946 is ready, and knows 1 of 2 owners
	// 10.0.0.2:7946 is ready, and knows 2 of 2 owners
}

// Only the members that offer the service own its keys.
func ExampleNode_WatchOwnersOf() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	for now := range first.WatchOwnersOf(ctx, "cache") {
		owners := now.Owners("banana", 2)
		fmt.Println(owners)
		if len(owners) > 0 {
			break
		}
		if err := second.Offer(selkie.Service{Name: "cache", Addr: netip.MustParseAddrPort("10.0.0.2:6379")}); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// []
	// [10.0.0.2:7946 alive]
}
