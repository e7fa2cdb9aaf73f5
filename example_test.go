package selkie_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// Two members run in one process, on free ports of 127.0.0.1. The second one joins the first, and lists the cluster.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, err := selkie.Start(ctx, selkie.Config{Name: "first"})
	if err != nil {
		log.Fatal(err)
	}
	defer first.Close()
	second, err := selkie.Start(ctx, selkie.Config{Name: "second", Seeds: []string{first.Self().Addr().String()}})
	if err != nil {
		log.Fatal(err)
	}
	defer second.Close()

	if err := second.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	for m := range second.Members() {
		fmt.Println(m.Name(), "is", m.State)
	}
	// Unordered output:
	// first is alive
	// second is alive
}

// A member with a name and tags, whose packets are sealed. The second one has
// another key, so it finds no member.
func ExampleStart() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := selkie.Start(ctx, selkie.Config{
		Bind:    "127.0.0.1:0", // of UDP and TCP
		Cluster: "birds",
		Keys:    []selkie.Key{selkie.NewKey()},
		Name:    "nest-1",
		Tags:    map[string]string{"zone": "north"},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	self := node.Self()
	zone, _ := self.Tag("zone")
	fmt.Println(self.Name(), zone, self.State)

	stranger, err := selkie.Start(ctx, selkie.Config{Cluster: "birds", Keys: []selkie.Key{selkie.NewKey()}})
	if err != nil {
		log.Fatal(err)
	}
	defer stranger.Close()
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	err = stranger.Join(short, self.Addr().String())
	fmt.Println(errors.Is(err, selkie.ErrNoSeed))
	// Output:
	// nest-1 north alive
	// true
}

// A watcher gets all members first, and every change after that.
func ExampleNode_Watch() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, err := selkie.Start(ctx, selkie.Config{Name: "first"})
	if err != nil {
		log.Fatal(err)
	}
	defer first.Close()
	second, err := selkie.Start(ctx, selkie.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer second.Close()
	if err := second.Join(ctx, first.Self().Addr().String()); err != nil {
		log.Fatal(err)
	}

	for event := range second.Watch(ctx) {
		switch event.Kind {
		case selkie.EventSnapshot:
			fmt.Println(len(event.Members), "members")
			go first.Leave(ctx)
		case selkie.EventUp, selkie.EventDown, selkie.EventLeft:
			fmt.Println(event.Member.Name(), event.Kind)
		case selkie.EventIdle:
			fmt.Println("alone")
			return
		}
	}
	// Output:
	// 2 members
	// first left
	// alone
}

// A member crashes, and returns under its name at another address.
func ExampleNode_MovedTo() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork()
	launch := func(name, at string) *selkie.Node {
		conn, err := network.Listen(netip.MustParseAddrPort(at))
		if err != nil {
			log.Fatal(err)
		}
		cfg := selkie.Config{Name: name, Transport: conn, Seeds: []string{"10.0.1.1:7946"}}
		cfg.Protocol.Period = 50 * time.Millisecond // so that the crash is noticed soon
		node, err := selkie.Start(ctx, cfg)
		if err != nil {
			log.Fatal(err)
		}
		return node
	}
	db, observer := launch("db", "10.0.1.1:7946"), launch("observer", "10.0.1.2:7946")
	defer observer.Close()
	if err := observer.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	db.Close()

	var crashed selkie.Member
	for range observer.Watch(ctx) {
		crashed, _ = observer.MemberNamed("db")
		if crashed.State == selkie.Down {
			break
		}
	}
	db = launch("db", "10.0.1.3:7946")
	defer db.Close()
	if err := db.Join(ctx, "10.0.1.2:7946"); err != nil {
		log.Fatal(err)
	}
	for range observer.Watch(ctx) {
		if successor, ok := observer.MovedTo(crashed); ok {
			fmt.Println("db has moved from", crashed.Addr(), "to", successor.Addr())
			break
		}
	}
	// Output:
	// db has moved from 10.0.1.1:7946 to 10.0.1.3:7946
}

// All members share a map. A member that joins later gets its entries first, and then each change.
func ExampleNode_Map() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, err := selkie.Start(ctx, selkie.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer first.Close()
	if err := first.Map("settings").Set("rate", []byte("100")); err != nil {
		log.Fatal(err)
	}

	second, err := selkie.Start(ctx, selkie.Config{Seeds: []string{first.Self().Addr().String()}})
	if err != nil {
		log.Fatal(err)
	}
	defer second.Close()
	for entry := range second.Map("settings").Watch(ctx) {
		fmt.Printf("%s is %s\n", entry.Key, entry.Value)
		break
	}
	// Output:
	// rate is 100
}

// One member answers requests, and another one asks it.
func ExampleNode_Request() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server, err := selkie.Start(ctx, selkie.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	go func() {
		for m := range server.Receive(ctx) {
			if err := m.Respond(bytes.ToUpper(m.Payload)); err != nil {
				log.Print(err)
			}
		}
	}()

	caller, err := selkie.Start(ctx, selkie.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer caller.Close()
	if err := caller.Join(ctx, server.Self().Addr().String()); err != nil {
		log.Fatal(err)
	}
	answer, err := caller.Request(ctx, server.Self().ID, []byte("hello"))
	fmt.Println(string(answer), err)
	// Output:
	// HELLO <nil>
}
