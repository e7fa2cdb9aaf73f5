package releases

import (
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
)

// An Object is the body of a request.
type Object map[string]any

// A Member is a member as an agent lists it.
type Member struct {
	Name, Addr, State string
	Generation        uint64
}

// Admin returns the value of --admin for commands that talk to the agent.
func (a *Agent) Admin() string { return a.socket().URL() }

func (a *Agent) socket() agenttest.Socket {
	return agenttest.Socket(filepath.Join(a.Dir, a.Name+".sock"))
}

// Get reads the first JSON value at a path into answer, unless that is nil. Any status but 200 is
// an error.
func (a *Agent) Get(path string, answer any) error { return a.call(http.MethodGet, path, nil, answer) }

// Post sends a request, and reads the answer as Get does.
func (a *Agent) Post(path string, request Object, answer any) error {
	return a.call(http.MethodPost, path, request, answer)
}

// Map returns the entries of a shared map.
func (a *Agent) Map(name string) (map[string]string, error) {
	var list []struct {
		Key   string
		Value []byte
	}
	err := a.Get("/api/v1/maps/"+name, &list)
	entries := make(map[string]string)
	for _, e := range list {
		entries[e.Key] = string(e.Value)
	}
	return entries, err
}

// lists returns an error unless the agent lists the latest process of another one in a state.
func (a *Agent) lists(other *Agent, state string) error {
	var members []Member
	if err := a.Get("/api/v1/members", &members); err != nil {
		return err
	}
	for _, m := range members {
		if m.Name == other.Name && m.Generation >= other.generation && m.State == state {
			return nil
		}
	}
	return fmt.Errorf("%s does not list %s as %s: %v", a.Name, other.Name, state, members)
}

func (a *Agent) call(method, path string, request Object, answer any) error {
	return a.socket().Call(a.t.Context(), method, path, request, answer)
}
