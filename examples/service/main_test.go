package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkietest"
)

// A client returns the body of a member's answer.
type client func(method, path string) string

func start(ctx context.Context, cfg selkie.Config) (client, error) {
	cfg.Name = "" // The program gives its members no names.
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	handler := serve(ctx, node)
	return func(method, path string) string {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(method, path, nil))
		return w.Body.String()
	}, nil
}

func TestAServiceIsOneWhicheverMemberAnswers(t *testing.T) {
	selkietest.Run(t, 2, start, func(t *testing.T, c *selkietest.Cluster[client]) {
		first, second := c.Members()[0].Program(), c.Members()[1].Program()
		if failed := first("PUT", "/greeting/Ahoy"); failed != "" {
			t.Error(failed)
		}
		late := c.Add().Program()
		time.Sleep(5 * time.Second)
		owners := make(map[string]bool)
		for i := range 20 {
			path := fmt.Sprint("/hello/ann", i)
			answer := late("GET", path)
			if !strings.HasPrefix(answer, fmt.Sprint("Ahoy ann", i, ", says 10.0.0.")) || first("GET", path) != answer || second("GET", path) != answer {
				t.Errorf("%s: %s", path, answer)
			}
			owners[answer[strings.Index(answer, "says"):]] = true
		}
		if len(owners) != 3 {
			t.Errorf("%d members answered: %v", len(owners), owners)
		}
		if got, want := late("GET", "/members"), "10.0.0.1:7946 alive\n10.0.0.2:7946 alive\n10.0.0.3:7946 alive\n"; got != want {
			t.Errorf("the members are %s", got)
		}
	})
}
