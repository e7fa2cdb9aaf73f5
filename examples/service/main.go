// Service is an HTTP service that became a cluster. docs/library/guide.md explains it:
//
//	go run ./examples/service :7946 localhost:8001
//	go run ./examples/service :7947 localhost:8002 localhost:7946
//	curl localhost:8001/hello/ann
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
)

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
	go func() { log.Fatal(http.ListenAndServe(os.Args[2], serve(ctx, node))) }()
	<-ctx.Done()
	_ = node.Leave(context.Background())
}

func serve(ctx context.Context, node *selkie.Node) http.Handler {
	settings := node.Map("settings")
	go func() {
		for event := range node.Watch(ctx) {
			if event.Kind == selkie.EventDown {
				log.Printf("%v is down: %v", event.Member.Addr(), event.Member.Cause)
			}
		}
	}()
	go func() {
		for m := range node.Receive(ctx) {
			greeting, _ := settings.Get("greeting")
			_ = m.Respond(fmt.Appendf(nil, "%s %s, says %v\n", greeting, m.Payload, node.Self().Addr()))
		}
	}()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		for m := range node.Members() {
			fmt.Fprintln(w, m)
		}
	})
	mux.HandleFunc("PUT /role/{role}", func(w http.ResponseWriter, r *http.Request) {
		if err := node.SetTag("role", r.PathValue("role")); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	mux.HandleFunc("GET /roles", func(w http.ResponseWriter, _ *http.Request) {
		for m := range node.Members() {
			if role, ok := m.Tag("role"); ok {
				fmt.Fprintln(w, m.Addr(), role)
			}
		}
	})
	mux.HandleFunc("PUT /greeting/{text}", func(w http.ResponseWriter, r *http.Request) {
		if err := settings.Set("greeting", []byte(r.PathValue("text"))); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	mux.HandleFunc("GET /hello/{name}", func(w http.ResponseWriter, r *http.Request) {
		name := r.PathValue("name")
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		for _, owner := range node.Owners(name, 1) {
			answer, err := node.Request(ctx, owner.ID, []byte(name))
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadGateway)
			}
			_, _ = w.Write(answer)
		}
	})
	return mux
}
