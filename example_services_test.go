package selkie_test

import (
	"context"
	"fmt"
	"log"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
)

// A server offers a service from its start, and a caller finds it. Resolve waits until the caller
// has joined.
func ExampleNode_Resolve() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server, err := selkie.Start(ctx, selkie.Config{
		Services: []selkie.Service{{Name: "web", Addr: netip.MustParseAddrPort("127.0.0.1:8080")}},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	caller, err := selkie.Start(ctx, selkie.Config{Seeds: []string{server.Self().Addr().String()}})
	if err != nil {
		log.Fatal(err)
	}
	defer caller.Close()

	endpoints, err := caller.Resolve(ctx, "web")
	if err != nil {
		log.Fatal(err)
	}
	for _, e := range endpoints.Pick(2) { // the one to call, and a spare if there is one
		fmt.Println("try", e.Addr)
	}
	// Output:
	// try 127.0.0.1:8080
}

// A service reports its health by offering itself again. It is no endpoint while it has a failure.
func ExampleNode_Offer() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := selkie.Start(ctx, selkie.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	web := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("127.0.0.1:8080")}
	for _, failure := range []string{"", "the database is unreachable"} {
		web.Failure = failure
		if err := node.Offer(web); err != nil {
			log.Fatal(err)
		}
		endpoints, err := node.Resolve(ctx, "web")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("endpoints with the failure %q: %d\n", failure, len(endpoints.All()))
	}
	// Output:
	// endpoints with the failure "": 1
	// endpoints with the failure "the database is unreachable": 0
}

// A caller follows the endpoints of a service, and loses one when its server drains.
func ExampleNode_WatchEndpoints() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server, err := selkie.Start(ctx, selkie.Config{
		Services: []selkie.Service{{Name: "web", Addr: netip.MustParseAddrPort("127.0.0.1:8080")}},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	caller, err := selkie.Start(ctx, selkie.Config{Seeds: []string{server.Self().Addr().String()}})
	if err != nil {
		log.Fatal(err)
	}
	defer caller.Close()

	for endpoints := range caller.WatchEndpoints(ctx, "web") {
		all := endpoints.All()
		if len(all) == 0 {
			fmt.Println("no endpoint")
			break
		}
		fmt.Println("call", all[0].Addr)
		if err := server.Drain("maintenance"); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// call 127.0.0.1:8080
	// no endpoint
}

// Every caller sends a key to the same endpoint, and falls back to the same second one.
func ExampleEndpointSet_ForKey() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := selkie.Start(ctx, selkie.Config{Services: []selkie.Service{
		{Name: "cache", Addr: netip.MustParseAddrPort("127.0.0.1:6379")},
		{Name: "cache", Addr: netip.MustParseAddrPort("127.0.0.1:6380")},
	}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	endpoints, err := node.Resolve(ctx, "cache")
	if err != nil {
		log.Fatal(err)
	}
	for _, key := range []string{"apple", "banana"} {
		order := endpoints.ForKey(key, 2)
		fmt.Println(key, "goes to", order[0].Addr, "or else to", order[1].Addr)
	}
	// Output:
	// apple goes to 127.0.0.1:6380 or else to 127.0.0.1:6379
	// banana goes to 127.0.0.1:6379 or else to 127.0.0.1:6380
}
