package main

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"sync"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
)

// This file lets a command outlive a change of its token file.

// A tokenFile is the source of a token that can change while a command runs. It is read again only
// once the token has stopped working, so it may get a new token before the agent does.
type tokenFile struct {
	path string

	mu    sync.Mutex
	token string
}

// newTokenFile returns nil if the token cannot change, because it is from a pipe or has no path.
func newTokenFile(path, token string) *tokenFile {
	if path == "" || safefile.IsStream(path) {
		return nil
	}
	return &tokenFile{path: path, token: token}
}

func (f *tokenFile) current() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.token
}

// replace reads the file, and reports whether it has a valid token other than the one that failed.
// If so, that becomes the current token.
func (f *tokenFile) replace(failed string) bool {
	token, err := socket.ReadToken(f.path, true)
	if err != nil || token.Value == failed {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.token = token.Value
	return true
}

// tokenOfFile returns the token in use, or nothing if it cannot change.
func (r *remote) tokenOfFile() string {
	if r.tokenFile == nil {
		return ""
	}
	return r.tokenFile.current()
}

// refusesToken reports whether an error is the agent's refusal of a token that the command sent.
func (r *remote) refusesToken(err error) bool {
	return r.hasToken && statusOfRefusal(err) == http.StatusUnauthorized
}

// revocationCheckTime is short, because the check delays the exit if the agent's machine is silent.
const revocationCheckTime = time.Second

// hasRevokedToken asks the agent whether it refuses the token. A stream does not show that, because
// it breaks off in the same way when the agent crashes.
func (r *remote) hasRevokedToken(ctx context.Context) bool {
	if !r.hasToken {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, revocationCheckTime)
	defer cancel()
	_, err := r.Self(ctx)
	return r.refusesToken(err)
}

type repeatableKey struct{}

// repeatable returns a context for requests that may take effect twice without harm. Unless it is
// a GET, no other request is repeated with a new token, because the agent also answers 401 if it
// revokes a token while the request is being carried out.
func repeatable(ctx context.Context) context.Context {
	return context.WithValue(ctx, repeatableKey{}, true)
}

func isRepeatable(req *http.Request) bool {
	return req.Method == http.MethodGet || req.Context().Value(repeatableKey{}) != nil
}

// A tokenTransport sends the current token of a file. If the agent refuses that and the file has
// another one, it repeats the request once.
type tokenTransport struct {
	next http.RoundTripper
	file *tokenFile
}

// RoundTrip implements [http.RoundTripper].
func (t tokenTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Header.Get("Authorization") == "" { // A redirect to another host must not get the token.
		return t.next.RoundTrip(req)
	}
	token := t.file.current()
	resp, err := t.next.RoundTrip(withToken(req, token))
	if err != nil || resp.StatusCode != http.StatusUnauthorized || !isRepeatable(req) {
		return resp, err
	}
	hasChanged := t.file.replace(token)
	if !hasChanged {
		return resp, nil
	}
	resp.Body.Close()
	again := withToken(req, t.file.current())
	if req.GetBody != nil {
		again.Body, err = req.GetBody()
		if err != nil {
			return nil, err
		}
	}
	return t.next.RoundTrip(again)
}

func withToken(req *http.Request, token string) *http.Request {
	req = req.Clone(req.Context())
	req.Header.Set("Authorization", "Bearer "+token)
	return req
}

// acrossTokens returns the values of a stream, which the agent cuts off when it revokes the token.
// If the file then has another token, it calls reopening and opens the stream again.
func acrossTokens[T any](ctx context.Context, file *tokenFile, open func() iter.Seq2[T, error], reopening func()) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for {
			var failure error
			for value, err := range open() {
				if err != nil {
					failure = err
					break
				}
				wantsMore := yield(value, nil)
				if !wantsMore {
					return
				}
			}
			isCutOff := ctx.Err() == nil && (failure == nil || errors.Is(failure, io.ErrUnexpectedEOF))
			hasNewToken := isCutOff && file.replace(file.current())
			if hasNewToken {
				reopening()
				continue
			}
			if failure != nil {
				var none T
				yield(none, failure)
			}
			return
		}
	}
}
