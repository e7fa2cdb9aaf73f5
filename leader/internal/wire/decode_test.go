package wire

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// decoders has a function for each kind of message.
var decoders = map[string]func([]byte) (any, error){
	"requests": func(data []byte) (any, error) { return DecodeRequests(data) },
	"reply":    func(data []byte) (any, error) { return decodeReplies(data, 1) },
	"replies":  func(data []byte) (any, error) { return decodeReplies(data, 2) },
	"tag":      func(data []byte) (any, error) { return DecodeTag(string(data)) },
	"notice":   func(data []byte) (any, error) { return DecodeNotice(data) },
}

// samples are messages as release 0.4 writes them, with all their fields.
var samples = []struct {
	kind, text string
	value      any
}{
	{
		"requests", `[{"op":"acquire","group":9,"lease":"job","holder":"<\"a\">","member":"a","ttl":5000000000,"watch":true},{"op":"release","lease":"job","holder":"b"}]`,
		[]Request{{Op: OpAcquire, Group: 9, Lease: "job", Holder: `<"a">`, Member: "a", TTL: 5e9, Watch: true}, {Op: OpRelease, Lease: "job", Holder: "b"}},
	},
	{"requests", `[{"op":"renew","tokens":[1,2]}]`, []Request{{Op: OpRenew, Tokens: []uint64{1, 2}}}},
	{"requests", `[{"op":"status"},{"op":"describe","twin":7}]`, []Request{{Op: OpStatus}, {Op: OpDescribe, Twin: 7}}},
	{
		"requests", `[{"op":"found","charter":{"seats":[{"id":7,"name":"a"}],"replaces":[8]}}]`,
		[]Request{{Op: OpFound, Charter: Charter{Seats: []Seat{{7, "a"}}, Replaces: []GroupID{8}}}},
	},
	{"replies", `[{"outcome":"ok","token":3},{"outcome":"retry","reason":"busy"}]`, []Reply{{Outcome: OK, Token: 3}, {Outcome: Retry, Reason: "busy"}}},
	{"reply", `[{"outcome":"ok","lost":[2],"tag":{"id":7}}]`, []Reply{{Outcome: OK, Lost: []uint64{2}, Tag: Tag{ID: 7}}}},
	{
		"reply", `[{"outcome":"ok","status":{"seats":[{"id":7,"name":"a"}],"leader":7,"silent":[6],"holders":[{"lease":"job","name":"b","member":"a","token":3}],"grants_in":1}}]`,
		[]Reply{{Outcome: OK, Status: Status{Seats: []Seat{{7, "a"}}, Leader: 7, Silent: []VoterID{6}, Holders: []Holder{{"job", "b", "a", 3}}, GrantsIn: 1}}},
	},
	{
		"tag", `{"id":7,"state":"leaving","list":5,"group":9,"replaces":[8],"term":2,"seats":[{"id":7,"name":"a"}],"epoch":4}`,
		Tag{ID: 7, State: Leaving, List: 5, Group: 9, Replaces: []GroupID{8}, Term: 2, Seats: []Seat{{7, "a"}}, Epoch: 4},
	},
	{"notice", `["job","other"]`, []string{"job", "other"}},

	// These have the fields that were added after release 0.4.
	{"requests", `[{"op":"evict","lease":"job","watch":true,"token":3}]`, []Request{{Op: OpEvict, Lease: "job", Watch: true, Token: 3}}},
	{
		"reply", `[{"outcome":"held","holder":{"lease":"job","name":"b","member":"a","token":3},"evicted":[3]}]`,
		[]Reply{{Outcome: Held, Holder: Holder{"job", "b", "a", 3}, Evicted: []uint64{3}}},
	},
	{
		"tag", `{"slow":true,"level":1,"pause":"new","changes":{"since":4,"index":6,"holders":[{"lease":"job","name":"","member":"","token":0}]}}`,
		Tag{Slow: true, Level: 1, Pause: PauseNew, Changes: Changes{Since: 4, Index: 6, Holders: []Holder{{Lease: "job"}}}},
	},
}

func TestMessagesKeepTheirFormat(t *testing.T) {
	for _, s := range samples {
		got, err := decoders[s.kind]([]byte(s.text))
		assert.Must(t, err)
		assert.Equal(t, "the decoded message", got, s.value)
		assert.Equal(t, "the encoded message", string(Encode(s.value)), s.text)
	}
}

func TestFieldsOfLaterReleasesAreIgnored(t *testing.T) {
	got, err := DecodeRequests([]byte(`[{"op":"status","later":[` + repeated(`{"tokens":[0]}`, 2000) + `]}]`))
	assert.Must(t, err)
	assert.Equal(t, "the requests", got, []Request{{Op: OpStatus}})
}

// repeated returns n copies of a text, separated by commas.
func repeated(text string, n int) string { return strings.Repeat(text+",", n-1) + text }

// limits has each limit, and a message in which copies of the element replace the %s.
var limits = []struct {
	kind, format, element string
	limit                 int
}{
	{"requests", `[%s]`, `{}`, 256},
	{"requests", `[{"tokens":[%s]}]`, `0`, 1024},
	{"requests", `[{"tokens":[0]},{"tokens":[%s]}]`, `0`, 1023},
	{"requests", `[{"TO\u212aENS":[%s],"tokens":[]}]`, `0`, 1024},
	{"requests", `[{"charter":{"seats":[%s]}}]`, `{}`, 5},
	{"requests", `[{"charter":{"replaces":[%s]}}]`, `0`, 8},
	{"requests", `[%s]`, `{"op":"status"}`, 1},
	{"reply", `[%s]`, `{}`, 1},
	{"reply", `[{"evicted":[%s]}]`, `0`, 1024},
	{"tag", `{"changes":{"holders":[%s]}}`, `{}`, 32},
	{"reply", `[{"lost":[%s]}]`, `0`, 1024},
	{"reply", `[{"tag":{"seats":[%s]}}]`, `{}`, 16},
	{"reply", `[{"tag":{"replaces":[%s]}}]`, `0`, 8},
	{"reply", `[{"status":{"seats":[%s]}}]`, `{}`, 16},
	{"reply", `[{"status":{"silent":[%s]}}]`, `0`, 16},
	{"reply", `[{"status":{"holders":[%s]}}]`, `{}`, 1024},
	{"tag", `{"seats":[%s]}`, `{}`, 16},
	{"tag", `{"replaces":[%s]}`, `0`, 8},
	{"notice", `[%s]`, `""`, 32768},
}

func TestListsAreAcceptedUpToTheirLimits(t *testing.T) {
	for _, c := range limits {
		for _, n := range []int{c.limit, c.limit + 1} {
			_, err := decoders[c.kind](fmt.Appendf(nil, c.format, repeated(c.element, n)))
			assert.Equal(t, fmt.Sprintf("%s %s with %d of %s is accepted", c.kind, c.format, n, c.element), err == nil, n == c.limit)
		}
	}
}

func TestALongListIsRefusedBeforeItIsDecoded(t *testing.T) {
	const size = 256 << 10
	for _, c := range limits {
		t.Run(c.kind+c.format+c.element, func(t *testing.T) {
			data := fmt.Appendf(nil, c.format, repeated(c.element, size/len(c.element+",")))
			var err error
			allocated := assert.Allocated(func() { _, err = decoders[c.kind](data) })
			assert.Equal(t, "the message is refused", err != nil, true)
			assert.AtMost(t, "the allocated bytes", allocated, 3*size) // a tag is copied as a whole
		})
	}
}

// listsIn returns the JSON paths of the slices and maps in a type, or of the Lengths in an outline.
func listsIn(typ reflect.Type) (paths []string) {
	for field := range typ.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		inner := field.Type
		if kind := inner.Kind(); kind == reflect.Slice || kind == reflect.Map {
			paths, inner = append(paths, name), inner.Elem()
		} else if inner == reflect.TypeFor[Length]() {
			paths = append(paths, name)
		}
		if inner.Kind() == reflect.Struct {
			for _, path := range listsIn(inner) {
				paths = append(paths, name+"."+path)
			}
		}
	}
	slices.Sort(paths)
	return paths
}

func TestOutlinesHaveEveryListOfTheirMessages(t *testing.T) {
	assert.Equal(t, "the lists of a request", listsIn(reflect.TypeFor[requestsOutline]().Elem()), listsIn(reflect.TypeFor[Request]()))
	assert.Equal(t, "the lists of a reply", listsIn(reflect.TypeFor[repliesOutline]().Elem()), listsIn(reflect.TypeFor[Reply]()))
}
