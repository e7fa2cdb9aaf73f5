// This program serves the admin API and the metrics of a released library, and reads both. Its
// argument is the version that it expects. .ci/release runs it.
package main

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/prom"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := selkie.Start(ctx, selkie.Config{Bind: "127.0.0.1:0"})
	check(err)
	prometheus.MustRegister(prom.NewCollector(node))
	mux := http.NewServeMux()
	mux.Handle("/selkie/", http.StripPrefix("/selkie", admin.New(node, admin.Options{Public: true})))
	mux.Handle("/metrics", promhttp.Handler())
	server := httptest.NewServer(mux)

	c, err := client.New(server.URL+"/selkie", client.Options{})
	check(err)
	self, err := c.Self(ctx)
	check(err)
	resp, err := http.Get(server.URL + "/metrics")
	check(err)
	metrics, err := io.ReadAll(resp.Body)
	check(err)
	if want := os.Args[1]; self.Version != want || !strings.Contains(string(metrics), `version="`+want+`"} 1`) {
		log.Fatalf("want version %s, got %s and the metrics\n%s", want, self.Version, metrics)
	}
	log.Println(self.Member, "serves its API and metrics")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
