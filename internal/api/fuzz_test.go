package api

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func TestEveryRequestTypeIsFuzzedAndHasASeed(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	assert.Must(t, err)
	var declared, fuzzed []string
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		assert.Must(t, err)
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok && strings.HasSuffix(spec.Name.Name, "Request") {
				declared = append(declared, spec.Name.Name)
			}
		}
	}
	for route, request := range requests {
		fuzzed = append(fuzzed, request.Name())
		if !slices.ContainsFunc(clearRequests, func(c [3]string) bool { return c[0] == route }) {
			t.Errorf("clearRequests has no example of a %s", request.Name())
		}
	}
	slices.Sort(declared)
	slices.Sort(fuzzed)
	assert.Equal(t, "the types in requests", fuzzed, declared)
}

var goWords = regexp.MustCompile(`json: |Go (struct|value)|float64|uint8`)

// FuzzDecode reads each body as every type of request. An error is one line without the names of
// Go. A request that is accepted keeps its limits and survives a round trip, and a write has the
// key that package json reads.
func FuzzDecode(f *testing.F) {
	for _, c := range clearRequests {
		f.Add([]byte(c[1]))
	}
	f.Add([]byte("\xff\xfe{\x00}\x00"))
	f.Add([]byte(`{"payload":[0, 255,null],"unset":["\\","\",["],"member":[{"a":[1,2]},3]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		results, errs := map[string]any{}, map[string]error{}
		allocated := assert.Allocated(func() {
			for route, request := range requests {
				results[route] = reflect.New(request).Interface()
				errs[route] = Decode(body, nil, results[route])
			}
			errs["leave"] = CheckLeave(body, nil)
		})
		// The constant covers the working memory of package json, which is pooled.
		if mean := allocated / len(errs); mean > 64*len(body)+64<<10 {
			t.Errorf("a body of %d bytes allocated %d bytes for each type", len(body), mean)
		}
		for route, err := range errs {
			if err != nil {
				if text := err.Error(); !utf8.ValidString(text) || strings.ContainsAny(text, "\n\x1b") || goWords.MatchString(text) && !goWords.Match(body) {
					t.Errorf("%s: %q", route, text)
				}
			} else if req, ok := results[route]; ok {
				assert.Equal(t, route+" keeps its limits", keepsLimits(req), true)
				checkRoundTrip(t, route, req)
			}
		}
		var ours, plain WriteRequest
		if Decode(body, nil, &ours) == nil && json.Unmarshal(body, &plain) == nil && plain.Key != "" && ours.Key != plain.Key {
			t.Errorf("the key is %q, not %q", ours.Key, plain.Key)
		}
		checkSplitting(t, body)
		if object, err := objectIn(body); err == nil {
			assert.Equal(t, "the members", maps.Collect(members(object)), maps.Collect(leadingMembers(object)))
		}
	})
}

func keepsLimits(req any) bool {
	isWord := func(s string) bool { return s != "" && s == strings.TrimSpace(s) }
	isInstance := func(service, addr string) bool {
		_, err := servicetag.ParseAddr(addr)
		return err == nil && servicetag.CheckName(service) == nil
	}
	switch r := req.(type) {
	case *JoinRequest:
		return len(r.Seeds) <= maxElements && slices.ContainsFunc(r.Seeds, isWord)
	case *BatchRequest:
		return len(r.Entries) <= MaxBatchEntries
	case *ClaimsRequest:
		return len(r.Claims) <= MaxClaims
	case *TagsRequest:
		return max(len(r.Set), len(r.Unset)) <= maxElements
	case *QueryRequest:
		return len(r.Tags) <= maxElements && (r.To == "" || r.Tags == nil)
	case *RegisterRequest:
		return isInstance(r.Service, r.Addr) && r.TTLSeconds >= 1 && r.TTLSeconds <= 24*60*60
	case *DeregisterRequest:
		return isInstance(r.Service, r.Addr)
	case *DrainServiceRequest:
		return servicetag.CheckName(r.Service) == nil
	case *ResumeServiceRequest:
		return servicetag.CheckName(r.Service) == nil
	case *FoundRequest:
		return !slices.ContainsFunc(r.Voters, func(name string) bool { return !isWord(name) })
	case *AcquireRequest:
		return r.TimeoutSeconds > 0 && r.TimeoutSeconds <= 60 && len(r.Services) <= MaxLeaseServices
	}
	return true
}

// checkRoundTrip encodes an accepted request as a client would, and decodes it again.
func checkRoundTrip(t *testing.T, route string, req any) {
	t.Helper()
	want, err := json.Marshal(req)
	assert.Must(t, err)
	body := want
	if r, ok := req.(*AcquireRequest); ok && !r.Wait { // a client may not send the default timeout that Decode has filled in
		body, err = json.Marshal(AcquireRequest{Holder: r.Holder, Secret: r.Secret, Services: r.Services})
		assert.Must(t, err)
	}
	if got, err := decoded(route, body); got != string(want) {
		t.Errorf("%s: %s came back as %s, %v", route, want, got, err)
	}
}

// checkSplitting compares elements with package json, on a list that contains the body.
func checkSplitting(t *testing.T, body []byte) {
	t.Helper()
	list := slices.Concat([]byte("["), body, []byte("]"))
	var want []json.RawMessage
	if json.Unmarshal(list, &want) != nil {
		return
	}
	got := slices.Collect(elements(list))
	if !slices.EqualFunc(got, want, func(a []byte, b json.RawMessage) bool { return bytes.Equal(a, b) }) {
		t.Errorf("the elements are %q, want %q", got, want)
	}
}
