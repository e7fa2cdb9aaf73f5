package admin_test

import (
	"context"
	"log"
	"log/slog"
	"net/http"
	"os"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
)

func Example() {
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: "127.0.0.1:7946", Cluster: "default", Log: slog.Default()})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	mux := http.NewServeMux()
	handler := admin.New(node, admin.Options{Token: os.Getenv("SELKIE_ADMIN_TOKEN")})
	mux.Handle("/selkie/", http.StripPrefix("/selkie", handler))
	log.Print(http.ListenAndServe("localhost:8080", mux))
}
