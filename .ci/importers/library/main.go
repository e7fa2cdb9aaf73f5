// This program uses a released library: one member joins another. .ci/release runs it.
package main

import (
	"context"
	"log"
	"time"

	"github.com/selkie-go/selkie"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	a, b := start(ctx), start(ctx)
	if err := b.Join(ctx, a.Self().Addr().String()); err != nil {
		log.Fatal(err)
	}
	log.Println(b.Self(), "joined", a.Self())
}

func start(ctx context.Context) *selkie.Node {
	node, err := selkie.Start(ctx, selkie.Config{Bind: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	return node
}
