package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkietest"
)

func start(ctx context.Context, cfg selkie.Config) (http.Handler, error) {
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return newHandler(node)
}

func TestTheLimitCountsAtAllMembersTogether(t *testing.T) {
	selkietest.Run(t, 3, start, func(t *testing.T, c *selkietest.Cluster[http.Handler]) {
		ask := func(member int, method, path, client string) int {
			r := httptest.NewRequest(method, path, nil)
			r.RemoteAddr = client + ":1"
			w := httptest.NewRecorder()
			c.Members()[member].Program().ServeHTTP(w, r)
			return w.Code
		}
		served := func(client string) (count int) {
			for i := range 30 {
				if ask(i%3, "GET", "/", client) != http.StatusTooManyRequests {
					count++
				}
			}
			return count
		}
		for _, limit := range []int{10, 4} {
			if code := ask(limit%3, "PUT", fmt.Sprint("/limit/", limit), "10.1.0.9"); code != http.StatusOK {
				t.Errorf("the limit is not set: %d", code)
			}
			time.Sleep(2 * time.Second)
			for _, client := range []string{"10.1.0.1", "10.1.0.2"} {
				if got := served(client); got != limit {
					t.Errorf("%s was served %d times, want %d", client, got, limit)
				}
			}
		}

		c.Members()[2].Stop()
		for _, client := range []string{"10.1.0.1", "10.1.0.2"} {
			if code := ask(0, "GET", "/", client); code != http.StatusTooManyRequests {
				t.Errorf("after a member has left, %s gets the status %d", client, code)
			}
		}
	})
}
