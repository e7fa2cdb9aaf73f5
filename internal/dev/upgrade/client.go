package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
)

// An Object is the body of a request.
type Object map[string]any

// A Member is a member as an agent lists it.
type Member struct {
	Name, Addr, State string
	Generation        uint64
}

// Admin returns the value of --admin for commands that talk to the agent.
func (a *Agent) Admin() string { return "unix://" + a.socket() }

func (a *Agent) socket() string { return filepath.Join(a.Dir, "admin.sock") }

// Get reads the first JSON value at a path into answer, unless that is nil. Any status but 200 is an error.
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
	ctx, cancel := context.WithTimeout(a.t.Context(), patience)
	defer cancel()
	body, err := a.open(ctx, method, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	if answer == nil {
		return nil
	}
	if err := json.NewDecoder(body).Decode(answer); err != nil {
		return fmt.Errorf("%s: %s %s: %w", a.Name, method, path, err)
	}
	return nil
}

// open returns the body of an answer with status 200.
func (a *Agent) open(ctx context.Context, method, path string, request Object) (io.ReadCloser, error) {
	var body bytes.Buffer
	if request != nil {
		if err := json.NewEncoder(&body).Encode(request); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+a.Name+path, &body)
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", a.socket())
		},
	}}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		reason, _ := io.ReadAll(resp.Body)
		return nil, fmt.Errorf("%s: %s %s: %s: %s", a.Name, method, path, resp.Status, bytes.TrimSpace(reason))
	}
	return resp.Body, nil
}
