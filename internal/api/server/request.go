package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
)

// WithBody returns a handler that decodes a request of at most most bytes, and replies with the
// result of handle.
func WithBody[T any](most int64, handle func(context.Context, T) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var req T
		if ReadBody(w, r, most, &req) {
			result, err := handle(r.Context(), req)
			Reply(w, result, err)
		}
	}
}

// ReadBody decodes a request of at most most bytes with [api.Decode], or refuses it.
func ReadBody(w http.ResponseWriter, r *http.Request, most int64, req any) bool {
	return accept(w, r, most, decodeInto(r, req))
}

// A bodyCheck is given a request's body and the names of its parameters.
type bodyCheck func(body []byte, parameters []string) error

// decodeInto returns a check that decodes into req, from which the log of changes takes the target.
func decodeInto(r *http.Request, req any) bodyCheck {
	noteBody(r.Context(), req)
	return func(body []byte, parameters []string) error { return api.Decode(body, parameters, req) }
}

// accept refuses a request if its check fails.
func accept(w http.ResponseWriter, r *http.Request, most int64, check bodyCheck) bool {
	err := checkBody(w, r, most, check)
	if err != nil {
		Reply(w, nil, err)
	}
	return err == nil
}

// checkBody reads and checks a body of at most most bytes. Its error has the status of the refusal.
func checkBody(w http.ResponseWriter, r *http.Request, most int64, check bodyCheck) error {
	body, err := readAll(w, r, most)
	if isRevoked(r) { // The token may have been revoked while the client held back its body.
		return statusError{errRevoked, http.StatusUnauthorized} // The guard replaces the answer with its own.
	}
	if _, big := errors.AsType[*http.MaxBytesError](err); big {
		return WithStatus(http.StatusRequestEntityTooLarge, "the request has more than %d bytes", most)
	}
	if err == nil {
		var names []string
		for name := range parametersOf(r) {
			names = append(names, name)
		}
		err = check(body, names)
	}
	if err != nil {
		return invalid(err)
	}
	return nil
}

// readAll returns a body of at most most bytes. If its length is known, it allocates only once.
func readAll(w http.ResponseWriter, r *http.Request, most int64) ([]byte, error) {
	limited := http.MaxBytesReader(w, r.Body, most)
	if r.ContentLength < bytes.MinRead || r.ContentLength > most {
		return io.ReadAll(limited)
	}
	body := bytes.NewBuffer(make([]byte, 0, r.ContentLength+bytes.MinRead))
	_, err := body.ReadFrom(limited)
	return body.Bytes(), err
}

func invalid(err error) error { return WithStatus(http.StatusBadRequest, "invalid request: %w", err) }

func refuseInvalid(w http.ResponseWriter, err error) { Reply(w, nil, invalid(err)) }

// parametersOf returns the names in the query of a request, and their values, which are still
// escaped. [url.URL.Query] would drop those that it cannot read. Names that begin with _ are
// skipped as cache busters.
func parametersOf(r *http.Request) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
			name, value, _ := strings.Cut(pair, "=")
			if plain, err := url.QueryUnescape(name); err == nil {
				name = strings.TrimSpace(plain)
			}
			if pair != "" && !strings.HasPrefix(name, "_") && !yield(name, value) {
				return
			}
		}
	}
}

// withParameters passes only the known query parameters to a handler, once each and with lower-case
// names. known[0] selects what the route reads. If it is absent, an unknown parameter that looks
// like a mistake for a missing one is rejected, and so is any that looks like a filter. Other
// unknown parameters are ignored, because a read-only request is valid without any.
func withParameters(known ...string) func(http.HandlerFunc) http.HandlerFunc {
	return func(h http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			values, err := readParameters(r, known)
			if err == nil {
				err = checkFilters(r, known)
			}
			if err != nil {
				refuseInvalid(w, err)
				return
			}
			h(w, withQuery(r, values))
		}
	}
}

// withQuery returns a copy of a request that has only the given query parameters.
func withQuery(r *http.Request, values url.Values) *http.Request {
	r = r.Clone(r.Context())
	r.URL.RawQuery = values.Encode()
	return r
}

func readParameters(r *http.Request, known []string) (url.Values, error) {
	values := make(url.Values)
	var unknown []string
	for written, escaped := range parametersOf(r) {
		name := strings.ToLower(written)
		if !slices.Contains(known, name) {
			unknown = append(unknown, written)
			continue
		}
		value, err := url.QueryUnescape(escaped)
		if err != nil {
			return nil, fmt.Errorf("%s has a %% without two hexadecimal digits: write the sign itself as %%25", name)
		}
		if name != "key" { // Spaces are part of a key.
			value = strings.TrimSpace(value)
		}
		if values.Has(name) && values.Get(name) != value {
			return nil, fmt.Errorf("%s is given twice, with different values", name)
		}
		values.Set(name, value)
	}
	for _, name := range known {
		i := slices.IndexFunc(unknown, func(written string) bool { return mayMean(strings.ToLower(written), name) })
		if i >= 0 && !values.Has(name) && !values.Has(known[0]) {
			return nil, fmt.Errorf("the parameter %s is not known, and %s is missing: the parameters are %s", escape.Short(unknown[i]), name, strings.Join(known, ", "))
		}
	}
	return values, nil
}

// otherNames lists, for each query parameter, the names that users may write by mistake.
var otherNames = map[string][]string{
	"key": {"entry", "filter", "id", "name", "prefix"}, "watch": {"follow", "stream"},
	"member": {"addr", "address", "name", "node", "to"}, "level": {"severity"},
}

// mayMean reports whether an unknown parameter may be meant for a known one. A typo seldom changes
// the first letter.
func mayMean(unknown, known string) bool {
	if known == "raw" {
		return false // A listing is never raw, whatever else it is given.
	}
	if known == "complete" {
		// Clients may send other names that begin with c, such as cb.
		return strings.HasPrefix(unknown, "compl")
	}
	return strings.HasPrefix(unknown, known[:1]) || slices.Contains(otherNames[known], unknown)
}

// isOn reports whether a boolean query parameter is true. A parameter without a value counts as
// true.
func isOn(query url.Values, name string) (bool, error) {
	switch strings.ToLower(query.Get(name)) {
	case "", "true", "t", "1", "yes", "y", "on":
		return query.Has(name), nil
	case "false", "f", "0", "no", "n", "off":
		return false, nil
	}
	return false, fmt.Errorf("%s must be true or false, not %s", name, escape.Short(query.Get(name)))
}

// withoutMember refuses a request to leave that names a member.
func withoutMember(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if accept(w, r, 1<<20, api.CheckLeave) {
			h(w, r)
		}
	}
}
