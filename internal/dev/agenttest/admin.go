package agenttest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A Socket is the path of the Unix socket at which an agent serves its admin API. Each request uses
// a new connection, so a Socket stays usable when the agent restarts. Any goroutine may use it.
type Socket string

// URL returns the value of --admin that names the socket.
func (s Socket) URL() string { return "unix://" + string(s) }

// Call is like Open, but decodes the first JSON value of the response into answer, unless that is
// nil. It gives up after a minute.
func (s Socket) Call(ctx context.Context, method, path string, request map[string]any, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	body, err := s.Open(ctx, method, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	if answer == nil {
		return nil
	}
	err = json.NewDecoder(body).Decode(answer)
	if err != nil {
		return fmt.Errorf("%s: %s %s: %w", s, method, path, err)
	}
	return nil
}

// Open sends a request, with a JSON body unless request is nil, and returns the body of the
// response. Any status other than 200 is an error.
func (s Socket) Open(ctx context.Context, method, path string, request map[string]any) (io.ReadCloser, error) {
	resp, err := s.Send(ctx, method, path, request)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		reason, _ := io.ReadAll(resp.Body)
		return nil, fmt.Errorf("%s: %s %s: %s: %s", s, method, path, resp.Status, bytes.TrimSpace(reason))
	}
	return resp.Body, nil
}

// Send is like Open, but returns the whole response, whatever its status is.
func (s Socket) Send(ctx context.Context, method, path string, request map[string]any) (*http.Response, error) {
	var body bytes.Buffer
	if request != nil {
		err := json.NewEncoder(&body).Encode(request)
		if err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://agent"+path, &body)
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", string(s))
		},
	}}
	return client.Do(req)
}

// Request sends an HTTP request, with a bearer token unless token is empty, and returns the status
// and the body of the response.
func Request(t *testing.T, method, url, token, body string) (status int, response string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	assert.Must(t, err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	assert.Must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	assert.Must(t, err)
	return resp.StatusCode, string(text)
}
