// Limiter is an HTTP service that serves each client at most so many times a second, however many
// members the client asks:
//
//	go run ./examples/limiter :7946 localhost:8001
//	go run ./examples/limiter :7947 localhost:8002 localhost:7946
//	curl -X PUT localhost:8002/limit/3
//	for i in 1 2 3 4 5; do curl localhost:8001; done
//
// The limit is an entry of a map, so members that start later have it, too. Each client has an owner
// that counts its requests at all members. If the owner is gone, another one begins to count.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
)

// count answers other members whether they may serve a client, until the node is closed.
func count(node *selkie.Node) {
	served, second := make(map[string]int), time.Now().Unix()
	for m := range node.Receive(context.Background()) {
		if now := time.Now().Unix(); now != second {
			clear(served)
			second = now
		}
		limit := 10
		if text, ok := node.Map("limits").Get("requests"); ok {
			limit, _ = strconv.Atoi(string(text))
		}
		client := string(m.Payload)
		served[client]++
		_ = m.Respond(strconv.AppendBool(nil, served[client] <= limit))
	}
}

// limited serves clients that have not reached the limit. If their owner does not answer in time, they
// are served.
func limited(node *selkie.Node, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 100*time.Millisecond)
		defer cancel()
		client, _, _ := net.SplitHostPort(r.RemoteAddr)
		for _, owner := range node.Owners(client, 1) {
			if answer, _ := node.Request(ctx, owner.ID, []byte(client)); string(answer) == "false" {
				http.Error(w, "too many requests", http.StatusTooManyRequests)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

func handler(node *selkie.Node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", limited(node, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "served by", node.Self().Addr())
	})))
	mux.HandleFunc("PUT /limit/{limit}", func(w http.ResponseWriter, r *http.Request) {
		limit, err := strconv.Atoi(r.PathValue("limit"))
		if err == nil {
			err = node.Map("limits").Set("requests", strconv.AppendInt(nil, int64(limit), 10))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	return mux
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{
		Bind: os.Args[1], Seeds: os.Args[3:], Cluster: "default", Log: slog.Default(),
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	go count(node)
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], handler(node))) }()
	<-ctx.Done()
	_ = node.Leave(context.Background())
}
