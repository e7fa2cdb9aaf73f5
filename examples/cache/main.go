// Cache is an HTTP cache whose size grows with the number of its processes. It keeps its values
// through crashes and rolling restarts:
//
//	go run ./examples/cache :7946 localhost:8001
//	go run ./examples/cache :7947 localhost:8002 localhost:7946
//	curl -X PUT -d Ahoy 'localhost:8001/greeting?ttl=1h'
//	curl localhost:8002/greeting
//	curl 'localhost:8002/?prefix=gr'
//	curl -X DELETE localhost:8002/greeting
//
// /-/ready says when a deploy may stop the next process.
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed"
)

type server struct{ cache *keyed.Table[[]byte] }

func newHandler(node *selkie.Node) (http.Handler, error) {
	cache, err := keyed.Open(node, "pages", keyed.Config[[]byte]{MaxBytes: 64 << 20, Evicts: true})
	if err != nil {
		return nil, err
	}
	s := server{cache}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /-/ready", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second/2)
		defer cancel()
		if err := cache.WaitReady(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /{$}", s.list)
	mux.HandleFunc("GET /{key...}", s.get)
	mux.HandleFunc("PUT /{key...}", s.put)
	mux.HandleFunc("DELETE /{key...}", s.delete)
	return mux, nil
}

func (s server) get(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	value, exists, err := s.cache.Get(r.Context(), r.PathValue("key"))
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case !exists:
		http.NotFound(w, r)
	default:
		_, _ = w.Write(value)
	}
}

func (s server) put(w http.ResponseWriter, r *http.Request) {
	ttl, ttlErr := time.ParseDuration(cmp.Or(r.URL.Query().Get("ttl"), "0"))
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, keyed.MaxValue))
	if err := cmp.Or(ttlErr, err); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := s.cache.Set(r.Context(), r.PathValue("key"), value, ttl); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (s server) delete(w http.ResponseWriter, r *http.Request) {
	if err := s.cache.Delete(r.Context(), r.PathValue("key")); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (s server) list(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for key, err := range s.cache.Keys(r.Context(), r.URL.Query().Get("prefix")) {
		if err != nil {
			log.Print(err)
			panic(http.ErrAbortHandler) // The client must not take the list for complete.
		}
		fmt.Fprintf(w, "%q\n", key)
	}
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: cache BIND HTTP [SEED...]")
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
	if err := node.Leave(context.Background()); err != nil { // This hands the keys over.
		log.Print(err)
	}
}
