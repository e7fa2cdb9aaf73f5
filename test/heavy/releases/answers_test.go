package releases

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestAnswersAreKept(t *testing.T) { guard(t, "answers", answers, lost) }

// A tour calls every route of an agent, and notes the path and type of each JSON field that it
// gets.
type tour struct {
	t       *testing.T
	agent   *Agent
	routes  names // of the agent's version
	visited names
	fields  names
}

func answers(t *testing.T, v *Version) names {
	r := &tour{t: t, routes: routes(t, v), visited: make(names), fields: make(names)}
	flags := []string{"--tag", "zone=a", "--on-query", "cat", "--service", "web=8080"}
	c := NewCluster(t)
	a, b := c.Add(v, flags...), c.Add(v, flags...)
	r.agent = a
	r.call("POST /api/v1/join", "", Object{"seeds": []string{b.Addr}, "timeout_seconds": 30})
	c.AwaitAlive()
	r.call("POST /api/v1/init", "", Object{"timeout_seconds": 30})
	awaitEvent(t, b, "up") // from now on its events have the tags of a
	r.talk(b)
	r.call("POST /api/v1/drain", "", Object{"reason": "tour"})
	r.call("GET /api/v1/services", "?all=true", nil)
	r.call("POST /api/v1/resume", "", nil)
	r.call("GET /api/v1/services/{name}", "", nil)
	r.call("GET /api/v1/owners", "?key=tour&service=web", nil)
	r.call("POST /api/v1/register", "", Object{"service": "db", "addr": "5432", "ttl_seconds": 600})
	r.call("POST /api/v1/drain/service", "", Object{"service": "db", "reason": "tour"})
	r.call("POST /api/v1/deregister", "", Object{"service": "db", "addr": "5432"})
	r.call("GET /api/v1/warnings", "", nil) // about the drain of a service without an instance
	r.call("POST /api/v1/resume/service", "", Object{"service": "db"})
	r.look(b)
	for _, command := range []string{"info", "members", "tags", "keys list"} {
		args := append(strings.Fields(command), "--admin", a.Admin(), "--output", "json")
		r.noteJSON("selkie "+command, []byte(v.Run(t, args...)))
	}
	b.Stop()
	for _, kind := range []string{"snapshot", "left"} {
		r.noteJSON("event "+kind, awaitEvent(t, a, kind).JSON)
	}
	r.call("POST /api/v1/remove", "", Object{"addr": b.Addr})
	r.call("POST /api/v1/forget", "", Object{"addr": b.Addr})
	r.changeKey()
	r.call("POST /api/v1/leave", "", nil)
	r.agent = c.Add(v)
	r.call("POST /api/v1/leave/restart", "", nil)
	r.agent = c.Add(v, "--may-vote")
	r.lead()
	if missed := lost(r.routes, r.visited); v == Current && len(missed) > 0 {
		t.Errorf("add these routes to the tour, so that they are guarded once they are released: %q", missed)
	}
	return r.fields
}

func (r *tour) talk(to *Agent) {
	payload := []byte("hello")
	r.call("POST /api/v1/tags", "", Object{"set": Object{"zone": "b"}, "unset": []string{"draining"}})
	r.call("POST /api/v1/maps/{map}", "", Object{"key": "k", "value": payload})
	r.call("PUT /api/v1/maps/{map}", "?key=plain&sync=true", Object{"any": "bytes"})
	r.call("POST /api/v1/maps/{map}/batch", "", Object{"entries": []Object{{"key": "k", "value": payload}}, "sync": true})
	r.call("POST /api/v1/sync", "", Object{"timeout_seconds": 30})
	r.call("POST /api/v1/ping", "", Object{"to": to.Addr, "timeout_seconds": 30})
	r.call("POST /api/v1/query", "", Object{"to": to.Addr, "payload": payload, "timeout_seconds": 30})
	r.call("POST /api/v1/send", "", Object{"to": to.Addr, "payload": payload})
	r.noteJSON("event message", awaitEvent(r.t, to, "message").JSON)
	r.call("POST /api/v1/broadcast", "", Object{"payload": payload})
	r.noteJSON("event broadcast", awaitEvent(r.t, to, "broadcast").JSON)
}

func (r *tour) look(other *Agent) {
	for _, name := range []string{"self", "members", "stats", "problems", "tags", "keys", "health", "overview", "overview/maps", "versions", "maps", "maps/{map}"} {
		r.call("GET /api/v1/"+name, "", nil)
	}
	r.call("GET /api/v1/maps/{map}", "?key=k", nil)
	r.call("GET /api/v1/maps/{map}", "?watch=true", nil)
	r.call("GET /api/v1/overview/maps", "?name=m", nil)
	r.call("GET /api/v1/overview/service", "?name=web", nil)
	r.call("GET /api/v1/why", "?member="+other.Addr, nil)
	r.call("POST /api/v1/survey", "", nil)
	r.call("GET /api/v1/access", "", nil)
	r.call("POST /api/v1/access", "", Object{"members": 2, "timeout_seconds": 30})
	r.call("POST /api/v1/disk", "", nil)
	r.call("POST /-/reload", "", nil)
	// These have no fixed JSON, and only have to answer.
	for route := range r.routes {
		path, ok := strings.CutPrefix(route, "GET ")
		if ok && (!strings.HasPrefix(path, "/api/") || path == "/api/v1/events" || path == "/api/v1/log") {
			query := "?seconds=1"
			if path == "/api/v1/log" {
				query = "?level=debug"
			}
			assert.Must(r.t, r.agent.Get(wildcards.Replace(path)+query, nil))
			r.visited[route] = true
		}
	}
}

func (r *tour) lead() {
	r.call("GET /api/v1/leader", "", nil) // while there is no group
	r.call("POST /api/v1/leader/found", "", Object{"voters": []string{r.agent.Name}})
	r.call("GET /api/v1/leader", "", nil) // while the group is new
	r.call("POST /api/v1/leases/{name...}", "", Object{"holder": "tour", "wait": true, "timeout_seconds": 60})
	r.call("POST /api/v1/leases", "", Object{"claims": []Object{{"lease": "job", "holder": "tour"}, {"lease": "no name", "holder": "tour"}}})
	r.call("GET /api/v1/leader", "", nil)
	r.call("GET /api/v1/leases", "", nil)
	r.call("GET /api/v1/leases/{name...}", "?watch=true", nil)
	r.call("DELETE /api/v1/leases/{name...}", "", Object{"holder": "tour"})
	r.call("POST /api/v1/leader/evict", "", Object{"lease": "free"})
}

func (r *tour) changeKey() {
	key := base64.StdEncoding.EncodeToString([]byte("thirty-two bytes for a test only"))
	r.call("POST /api/v1/keys/add", "", Object{"key": key})
	var list struct {
		Keys []struct {
			ID      string
			Primary bool
		}
	}
	assert.Must(r.t, r.agent.Get("/api/v1/keys", &list))
	var old, added string
	for _, k := range list.Keys {
		if k.Primary {
			old = k.ID
		} else {
			added = k.ID
		}
	}
	r.call("POST /api/v1/keys/use", "", Object{"id": added, "force": true})
	r.call("POST /api/v1/keys/retire", "", Object{"id": old, "force": true, "grace_seconds": 600})
}

var wildcards = strings.NewReplacer("{file}", "dom.js", "{map}", "tour", "{name}", "web", "{name...}", "job", "{$}", "")

// call calls a route, which must succeed. It does nothing if the version does not have the route.
func (r *tour) call(route, query string, request Object) {
	r.t.Helper()
	if !r.routes[route] {
		return
	}
	r.visited[route] = true
	method, path, _ := strings.Cut(route, " ")
	var answer json.RawMessage
	assert.Must(r.t, r.agent.call(method, wildcards.Replace(path)+query, request, &answer))
	parameter, _, _ := strings.Cut(query, "=")
	r.noteJSON(route+parameter, answer)
}

func (r *tour) noteJSON(origin string, text []byte) {
	var value any
	assert.Must(r.t, json.Unmarshal(text, &value))
	r.note(origin+" $", value)
}

// varying are the ends of paths whose content depends on timing or on addresses.
// TestJSONFieldsAreKept has their fields.
var varying = []string{
	".drops", ".refused", ".problems", ".heard", ".last_heard", ".missing", ".using",
	".lanes", ".findings", ".rollout", ".episodes", ".rows[].rtt_seconds", "/problems $", "/versions $",
}

func (r *tour) note(path string, value any) {
	if slices.ContainsFunc(varying, func(end string) bool { return strings.HasSuffix(path, end) }) {
		return
	}
	switch value := value.(type) {
	case nil:
	case map[string]any:
		r.fields[path+" object"] = true
		for key, field := range value {
			r.note(path+"."+key, field)
		}
	case []any:
		r.fields[path+" array"] = true
		for _, item := range value {
			r.note(path+"[]", item)
		}
	default:
		r.fields[fmt.Sprintf("%s %T", path, value)] = true
	}
}

// awaitEvent returns the first event of a kind.
func awaitEvent(t *testing.T, a *Agent, kind string) (found Event) {
	t.Helper()
	Eventually(t, func() error {
		for _, found = range a.Events() {
			if found.Kind == kind {
				return nil
			}
		}
		return fmt.Errorf("%s has no event of the kind %s", a.Name, kind)
	})
	return found
}
