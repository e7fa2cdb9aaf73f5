// This program serves the handler of a node without a token for the browser tests, and prints its
// URL.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
)

func main() {
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(httptest.NewServer(admin.New(node, admin.Options{})).URL)
	select {}
}
