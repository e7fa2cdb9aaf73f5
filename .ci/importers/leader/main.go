// This program founds a group of one voter with a released module, and asks for its status.
// .ci/release runs it.
package main

import (
	"context"
	"log"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := selkie.Start(ctx, selkie.Config{Bind: "127.0.0.1:0", Name: "a"})
	check(err)
	group, err := leader.Start(node, leader.Config{Dir: "votes"})
	check(err)
	check(node.WaitReady(ctx))
	check(group.Found(ctx, false, node.Self().ID))
	status, err := group.Status(ctx)
	check(err)
	if len(status.Voters) != 1 || !status.Voters[0].Leader {
		log.Fatalf("want one voter that leads, got %+v", status)
	}
	check(group.Close(ctx))
	log.Println("the group grants leases in", status.GrantsIn)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
