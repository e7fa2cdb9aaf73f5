package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestUsersAndMessagesReachTheOtherProcess(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		here, err := openChat(t.Context(), a)
		assert.Must(t, err)
		there, err := openChat(t.Context(), b)
		assert.Must(t, err)
		openPage := func(r *chat, name string) (closePage func()) {
			ctx, cancel := context.WithCancel(t.Context())
			go r.handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/events?room=a&name="+name, nil))
			return cancel
		}
		say := func(text string) int {
			w := httptest.NewRecorder()
			here.handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/say?room=a&name=ada&text="+text, nil))
			return w.Code
		}
		seen := func() state {
			time.Sleep(time.Second)
			s, _ := there.read("a")
			return s
		}

		closeFirst, closeSecond := openPage(here, "ada"), openPage(here, "ada")
		openPage(there, "ada")
		assert.Equal(t, "the status of a message", say("hello"), http.StatusOK)
		assert.Equal(t, "the status of a long message", say(strings.Repeat("x", 2000)), http.StatusBadRequest)
		assert.Equal(t, "the state", seen(), state{Users: []user{{"ada", []string{"", ""}}}, Messages: []message{{"a", "ada", "hello"}}})
		other, _ := there.read("ab")
		assert.Equal(t, "the state of another room", other, state{Users: []user{}, Messages: []message{}})
		closeFirst()
		assert.Equal(t, "the servers of a user with another page there", len(seen().Users[0].Servers), 2)
		closeSecond()
		assert.Equal(t, "the servers afterwards", len(seen().Users[0].Servers), 1)
	})
}
