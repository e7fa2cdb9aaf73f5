// Limiter is an HTTP service that serves each client at most so many times a second, however many
// members the client asks:
//
//	go run ./examples/limiter :7946 localhost:8001
//	go run ./examples/limiter :7947 localhost:8002 localhost:7946
//	curl -X PUT localhost:8002/limit/3
//	for i in 1 2 3 4 5; do curl localhost:8001; done
//
// The limit is an entry of a map, which every member reads from memory. The counts are in a table,
// so they outlast the restart of a member, and among three or more members its crash. /-/ready says
// when a deploy may stop the next member.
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
	"github.com/selkie-go/selkie/keyed"
)

// take counts a request of a client, and reports whether it is within the limit.
var take = keyed.Op[int, int, bool]{Name: "take", Pure: true,
	Func: func(e *keyed.Entry[int], limit int) (bool, error) {
		count, exists := e.Get()
		if e.MayBeLost() { // A count that was lost starts over.
			count, exists = 0, false
		}
		if count >= limit {
			return false, nil
		}
		e.Set(count + 1)
		if !exists {
			e.SetTTL(time.Second)
		}
		return true, nil
	}}

func limitOf(node *selkie.Node) int {
	text, _ := node.Map("limits").Get("requests")
	limit, err := strconv.Atoi(string(text))
	if err != nil {
		return 10
	}
	return limit
}

// limited serves the clients that have not reached the limit, and all while the table cannot tell.
func limited(node *selkie.Node, counts *keyed.Table[int], next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		client, _, _ := net.SplitHostPort(r.RemoteAddr)
		limit := limitOf(node)
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		isAllowed, err := counts.Do(ctx, take, client, limit)
		if err == nil && !isAllowed {
			http.Error(w, "too many requests", http.StatusTooManyRequests)
			return
		}
		next(w, r)
	}
}

func newHandler(node *selkie.Node) (http.Handler, error) {
	counts, err := keyed.Open(node, "counts", keyed.Config[int]{Ops: []keyed.Operation[int]{take}})
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /-/ready", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second/2)
		defer cancel()
		if err := counts.WaitReady(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.Handle("GET /", limited(node, counts, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "served by", node.Self().Addr())
	}))
	mux.HandleFunc("PUT /limit/{limit}", func(w http.ResponseWriter, r *http.Request) {
		limit, err := strconv.Atoi(r.PathValue("limit"))
		if err == nil {
			err = node.Map("limits").Set("requests", strconv.AppendInt(nil, int64(limit), 10))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	return mux, nil
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: limiter BIND HTTP [SEED...]")
	}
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
	handler, err := newHandler(node)
	if err != nil {
		log.Panic(err)
	}
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], handler)) }()
	<-ctx.Done()
	if err := node.Leave(context.Background()); err != nil {
		log.Print(err)
	}
}
