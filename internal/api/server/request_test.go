package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// call returns the status and the body of the answer to "METHOD route body". It ends a stream after
// a second.
func call(t *testing.T, s *Server, line string) string {
	t.Helper()
	method, rest, _ := strings.Cut(line, " ")
	route, body, _ := strings.Cut(rest, " ")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, "http://localhost/api/v1/"+route, strings.NewReader(body)))
	return fmt.Sprint(w.Code, " ", strings.TrimSpace(w.Body.String()))
}

// wantAnswers sends requests in turn. Each answer must begin with the status, and contain the text
// after it.
func wantAnswers(t *testing.T, s *Server, exchanges [][2]string) {
	t.Helper()
	for _, e := range exchanges {
		if got := call(t, s, e[0]); got[:3] != e[1][:3] || !strings.Contains(got, e[1][4:]) {
			t.Errorf("%s: got %s, want %s", e[0], got, e[1])
		}
	}
}

func TestMapIsReadAndWrittenAsAskedOrNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const a, b = `{"key":"a","value":"MQ==","value_text":"1"}`, `{"key":"b; c","value":"Mg==","value_text":"2"}`
		wantAnswers(t, New(nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1"), Config{}), [][2]string{
			{`POST maps/m {"key":"a","value_text":"1"}`, "200 {}"},
			{"POST maps/m? \ufeff" + b, "200 {}"},
			{`POST maps/m {"key":"a","text":"2"}`, "400 the field text"},
			{`POST maps/m?deleted=true {"key":"a"}`, "400 deleted belongs in the body"},
			{`POST maps/m null`, "400 not null"},
			{"GET maps", `200 [{"name":"m","keys":2}]`},
			{"GET maps/m?_=17", "200 [" + a + "," + b + "]"},
			{"GET maps/m?watch=False", "200 [" + a},
			{"GET maps/m?WATCH=Yes", "200 " + a + "\n" + b},
			{"GET maps/m?watch", "200 " + a + "\n" + b},
			{"GET maps/m?watch=never", "400 watch must be true or false"},
			{"GET maps/m?Key=b;+c&trace=1", "200 " + b},
			{"GET maps/m?name=a", "400 the parameter name is not known, and key is missing"},
			{"GET maps/m?kye=a", "400 the parameter kye is not known, and key is missing"},
			{"GET maps/m?wach", "400 the parameter wach is not known, and watch is missing"},
			{"GET maps/m?t=17&pretty", "200 [" + a + "," + b + "]"},
			{"GET maps/m?cb=17&consistent&compress=1", "200 [" + a + "," + b + "]"},
			{"GET maps/m?complte=true", "400 the parameter complte is not known, and complete is missing"},
			{"GET maps?cb=17", `200 [{"name":"m","keys":2}]`},
			{"GET maps?complte=true", "400 the parameter complte is not known, and complete is missing"},
			{"GET maps?Complete=perhaps", "400 complete must be true or false"},
			{"GET maps/m?watch=true&trace=1", "200 " + a + "\n" + b},
			{"GET maps/m?key=a&key=b", "400 key is given twice"},
			{"GET maps/m?key=100%", "400 key has a %"},
		})
	})
}

func TestWatchOfAKeyHasItsChangesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
		time.AfterFunc(time.Millisecond, func() {
			node.Map("m").Set("a", nil)
			node.Map("m").Set("b", nil)
		})
		if got := call(t, New(node, Config{}), "GET maps/m?key=b&watch=true"); got != `200 {"key":"b","value_text":""}` {
			t.Error(got)
		}
	})
}

func TestNameOfAMapIsCarriedOrRefusedWithAReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
		s := New(node, Config{})
		const write = ` {"key":"k"}`
		wantAnswers(t, s, [][2]string{
			{"POST maps" + write, "400 is empty"},
			{"POST maps/" + write, "400 is empty"},
			{"GET maps/", "400 is empty"},
			{"POST maps/%2f" + write, "400 cannot carry"},
			{"POST maps/." + write, "400 %2E"},
			{"GET maps/..", "400 %2E"},
			{"GET maps/m/k", "400 %2F"},
		})
		for escaped, name := range map[string]string{"%2E": ".", "%2E%2E": "..", "%2F%2F": "//", "Z%FCrich": "Z\xfcrich"} {
			got := call(t, s, "POST maps/"+escaped+write)
			if _, ok := node.Map(name).Get("k"); !ok {
				t.Errorf("%s: %s", escaped, got)
			}
		}
	})
}

// answering starts nodes that answer each question with their address. Every second one has
// role=web.
func answering(t *testing.T, addrs ...string) (first *selkie.Node) {
	t.Helper()
	network := mem.NewNetwork()
	for i, at := range addrs {
		node := nodetest.Start(t, network, at)
		if i == 0 {
			first = node
		} else if err := node.Join(t.Context(), addrs[0]); err != nil {
			t.Fatal(err)
		}
		if err := node.SetTag("role", []string{"db", "web"}[i%2]); err != nil {
			t.Fatal(err)
		}
		go func() {
			for m := range node.Receive(t.Context()) {
				m.Respond([]byte(at))
			}
		}()
	}
	time.Sleep(5 * time.Second)
	return first
}

func TestMemberIsFoundWithoutItsPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantAnswers(t, New(answering(t, "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.3:2"), Config{}), [][2]string{
			{`POST ping {"to":" 10.0.0.2 ","timeout_seconds":1}`, "200 rtt"},
			{`POST send {"to":"10.0.0.2","payload_text":"x"}`, "200 {}"},
			{`POST query {"to":"10.0.0.2","timeout_seconds":1}`, `200 "payload_text":"10.0.0.2:1"`},
			{`POST forget {"addr":"10.0.0.2"}`, "409 10.0.0.2:1 is alive"},
			{`GET why?Member=+10.0.0.2`, "200 10.0.0.2:1 is alive"},
			{`GET why?member=10.0.0.3`, "400 member: 2 members are at 10.0.0.3"},
			{`GET why?addr=10.0.0.2`, "400 the parameter addr"},
			{`GET why`, "400 member is missing"},
			{`POST send {"to":"10.0.0.3"}`, "400 to: 2 members are at 10.0.0.3"},
			{`POST send {"to":"10.0.0.9"}`, "404 no member at 10.0.0.9:7946"},
			{`POST forget {"addr":"web"}`, "400 addr: the address of the member must be IP or IP:port, not web"},
		})
	})
}

func TestQueryWithTagsAsksOnlyTheMembersThatHaveThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(answering(t, "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1"), Config{})
		got := call(t, s, `POST query {"to":"*","tags":{"role":"w.b"},"timeout_seconds":1}`)
		if strings.Count(got, "payload_text") != 2 || !strings.Contains(got, "10.0.0.2:1") || !strings.Contains(got, "10.0.0.4:1") {
			t.Error(got)
		}
		if got := call(t, s, `POST query {"to":"*","timeout_seconds":1}`); strings.Count(got, "payload_text") != 4 {
			t.Error(got)
		}
		wantAnswers(t, s, [][2]string{
			{`POST query {"tags":{"role":"we"},"timeout_seconds":1}`, "404 no active member"},
			{`POST query {"tags":{"role":"("},"timeout_seconds":1}`, "400 tags: role: "},
			{`POST query {"tags":{"role":"` + strings.Repeat("a", 5000) + `"},"timeout_seconds":1}`, "400 more than 4096 bytes"},
		})
	})
}

func TestInputOfTheRoutesOfAnAgentIsCheckedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		echo := func(w http.ResponseWriter, r *http.Request) { Answer(w, r.URL.RawQuery) }
		s := New(nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1"), Config{Routes: Routes{"GET /api/v1/log": echo, "POST /api/v1/leave": echo}})
		wantAnswers(t, s, [][2]string{
			{"GET log?Level=debug+&seconds=1", `200 "level=debug"`},
			{"GET log?lvl=debug", "400 the parameter lvl"},
			{"GET log?t=17", `200 ""`},
			{"POST leave", `200 ""`},
			{`POST leave {"reason":"deploy"}`, `200 ""`},
			{`POST leave {"addr":"10.0.0.2:1"}`, "400 addr is not known"},
			{`POST leave {"Address":"10.0.0.2:1"}`, "400 Address is not known"},
			{`POST leave {"members":["bob"]}`, "400 members is not known"},
			{"POST leave?member=bob", "400 member is not known"},
		})
	})
}
