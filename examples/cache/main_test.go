package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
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

func want(t *testing.T, m *selkietest.Member[http.Handler], method, target, body, answer string) {
	t.Helper()
	w := httptest.NewRecorder()
	m.Program().ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	if got := fmt.Sprint(w.Code, " ", w.Body); !strings.HasPrefix(got, answer) {
		t.Errorf("%s %s at %s: %q, want %q", method, target, m.Name(), got, answer)
	}
}

func TestCommandsOfTheComment(t *testing.T) {
	selkietest.Run(t, 2, start, func(t *testing.T, c *selkietest.Cluster[http.Handler]) {
		first, second := c.Members()[0], c.Members()[1]
		want(t, first, "PUT", "/greeting?ttl=1h", "Ahoy", "200")
		want(t, first, "PUT", "/brief?ttl=1s", "Hi", "200")
		want(t, first, "PUT", "/greeting?ttl=soon", "", "400")
		want(t, second, "GET", "/greeting", "", "200 Ahoy")
		want(t, second, "GET", "/?prefix=gr", "", "200 \"greeting\"\n")
		want(t, second, "DELETE", "/greeting", "", "200")
		want(t, first, "GET", "/greeting", "", "404")
		time.Sleep(time.Second)
		want(t, first, "GET", "/brief", "", "404")
	})
}

func TestValuesOutlastARollingRestartAndACrash(t *testing.T) {
	selkietest.Run(t, 3, start, func(t *testing.T, c *selkietest.Cluster[http.Handler]) {
		const keys = 100
		for i := range keys {
			want(t, c.Members()[0], "PUT", fmt.Sprint("/", i), "value", "200")
		}
		for _, m := range c.Members() {
			m.Restart()
			c.AwaitAgreement()
		}
		c.Members()[0].Kill()
		for i := range keys {
			want(t, c.Members()[1], "GET", fmt.Sprint("/", i), "", "200 value")
		}
	})
}
