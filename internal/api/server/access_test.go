package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/mem"
)

func postAccess(s *Server, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "http://localhost/api/v1/access", strings.NewReader(body)))
	return w
}

func TestMembersThatCannotSayWhomTheyAdmitAreUnknown(t *testing.T) {
	key := selkie.NewKey()
	nodetest.OnSimulatedLAN(t, 5, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		s := New(nodes[0], Config{ReadOnly: true})
		report := func(body string) (r access.Report, reasons []access.Reason) {
			assert.Must(t, json.Unmarshal(postAccess(s, body).Body.Bytes(), &r))
			for _, m := range r.Members {
				reasons = append(reasons, m.Unknown)
			}
			return r, reasons
		}
		assert.Must(t, nodes[2].Leave(t.Context()))
		<-time.After(time.Second) // Leave returns before every member has heard of it.
		r, reasons := report(`{"ignore_left":true}`)
		assert.Equal(t, "the reasons", reasons, []access.Reason{"", "", "", ""})
		assert.Equal(t, "the keys of a member", r.Members[1].Keys, []string{key.ID().String()})
		assert.Equal(t, "finished", r.IsFinished, true)

		assert.Must(t, nodes[3].Close())
		<-time.After(time.Minute)
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(nodes[4].Self().Addr().String()))
		r, reasons = report(`{"timeout_seconds":1}`)
		assert.Equal(t, "the reasons", reasons, []access.Reason{"", "", access.Left, access.Down, access.Silent})
		assert.Equal(t, "finished", r.IsFinished, false)
	}, nodetest.WithKeys(key))
}

func TestDoubtfulQuestionAboutAccessIsRefused(t *testing.T) {
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		s := New(nodes[0], Config{})
		for _, body := range []string{
			`{"refuse_key":"00000000"}`, `{"refuses_key":""}`, `{"refuses_key":null}`, `{"refuses_key":"x"}`, `{"refuses_certificate":""}`,
			`{"refuses_certificate":"x"}`, `{"members":-1}`, `{"timeout_seconds":-1}`,
		} {
			assert.Equal(t, body, postAccess(s, body).Code, http.StatusBadRequest)
		}
		_, err := nodes[0].Request(t.Context(), nodes[1].Self().ID, append([]byte(inspect.AccessQuestion), make([]byte, inspect.MaxChain+1)...))
		if err == nil || !strings.Contains(err.Error(), "more than") {
			t.Errorf("a member was sent too many certificates, and the error is %v", err)
		}
	})
}

func TestNewMemberAsksAboutMembersThatWentDownBeforeItJoined(t *testing.T) {
	key := nodetest.WithKeys(selkie.NewKey())
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		gone := nodes[2].Self().ID
		assert.Must(t, nodes[2].Close())
		<-time.After(10 * time.Minute)
		late := nodetest.Start(t, network, "10.0.9.9:7946", key, nodetest.Seeds(nodes[0].Self().Addr().String()))
		<-time.After(time.Minute)
		if answer := postAccess(New(late, Config{}), "{}").Body.String(); !strings.Contains(answer, `"finished":false`) || !strings.Contains(answer, gone.Addr().String()) {
			t.Errorf("the new member answers %s", answer)
		}
		assert.Must(t, nodes[0].Forget(gone))
		if answer := postAccess(New(nodes[0], Config{}), "{}").Body.String(); !strings.Contains(answer, `"finished":true`) {
			t.Errorf("a member that has forgotten it answers %s", answer)
		}
	}, key)
}
