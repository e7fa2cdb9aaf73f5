package codec_test

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"log/slog"
	"math"
	"math/big"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/codec"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 1, time.UTC)

type (
	Base  struct{ ID int }
	Other struct{ ID int }
	inner struct{ Count int }
	token string
	blob  []byte
	tree  struct {
		Children []tree
		Next     *tree
		Named    map[string]tree
	}
	Login struct {
		time.Time
		User string
	}
	Chain struct{ *Chain }

	writeOnly int
	readOnly  int
	// An upper is written by a method that needs an address.
	upper struct{ text string }
	role  string
	// A raw has no bytes at all if it is empty.
	raw struct{ text string }
)

func (writeOnly) MarshalText() ([]byte, error) { return []byte("x"), nil }
func (*readOnly) UnmarshalJSON([]byte) error   { return nil }
func (u *upper) MarshalText() ([]byte, error)  { return []byte(u.text), nil }
func (u *upper) UnmarshalText(b []byte) error  { u.text = string(b); return nil }
func (r role) MarshalText() ([]byte, error)    { return []byte("role:" + r), nil }
func (r *role) UnmarshalText(b []byte) error   { *r = role(b[len("role:"):]); return nil }
func (r *raw) MarshalBinary() ([]byte, error)  { return []byte(r.text), nil }
func (r *raw) UnmarshalBinary(b []byte) error  { r.text = string(b); return nil }

func wantErrorWith(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("the error is %v, want one with %q", err, text)
		}
	}
}

func wantRefusedType[T any](t *testing.T, texts ...string) {
	t.Helper()
	_, err := codec.Check[T]()
	wantErrorWith(t, err, texts...)
}

func wantRefusedValue[T any](t *testing.T, value T, text string) {
	t.Helper()
	_, err := codec.Check[T]()
	assert.Must(t, err)
	_, err = codec.Encode(value)
	wantErrorWith(t, err, text)
}

func wantKept[T any](t *testing.T, value T) (encoded []byte) {
	t.Helper()
	name, err := codec.Check[T]()
	assert.Must(t, err)
	encoded, err = codec.Encode(value)
	assert.Must(t, err)
	got, err := codec.Decode[T](encoded)
	assert.Must(t, err)
	assert.Equal(t, name, got, value)
	return encoded
}

// wantKeptAsJSON also exchanges the value with package encoding/json, which release 0.13 uses.
func wantKeptAsJSON[T any](t *testing.T, value T) {
	t.Helper()
	var theirs T
	assert.Must(t, jsonv1.Unmarshal(wantKept(t, value), &theirs))
	assert.Equal(t, "what encoding/json reads", theirs, value)
	encoded, err := jsonv1.Marshal(&value)
	assert.Must(t, err)
	ours, err := codec.Decode[T](encoded)
	assert.Must(t, err)
	assert.Equal(t, "what encoding/json has written", ours, value)
}

func TestOrdinaryValuesTravelBetweenReleases(t *testing.T) {
	type session struct {
		Base
		inner
		_        int
		User     string `json:"user,omitempty"`
		Tag, TAG int
		Since    time.Time
		Idle     time.Duration
		Hash     [4]byte
		Note     *string    `json:",omitempty"`
		Large    int64      `json:",string"`
		IsAdmin  bool       `json:",string"`
		Scratch  func()     `json:"-"`
		mu       sync.Mutex `json:"-"` //nolint:unused // The check must pass over it.
	}
	wantKeptAsJSON(t, &session{
		Base: Base{1}, inner: inner{2}, User: "zoë <ops>\u2028", Tag: 3, TAG: 4, Since: noon, Idle: time.Hour,
		Hash: [4]byte{1, 2, 3, 255}, Note: new(""), Large: math.MinInt64, IsAdmin: true,
	})
	wantKeptAsJSON(t, (*session)(nil))
	wantKeptAsJSON(t, struct{}{})
	wantKeptAsJSON(t, time.Hour)
	wantKeptAsJSON(t, token("abc"))
	wantKeptAsJSON(t, []blob{nil, {}, {0xff}})
	wantKeptAsJSON(t, []map[int]bool{nil, {}, {-1: true}})
	wantKeptAsJSON(t, tree{Children: []tree{{Next: &tree{}}}, Named: map[string]tree{"a": {}}})
	wantKeptAsJSON(t, &map[string]int{})
	wantKeptAsJSON(t, map[netip.Addr]time.Time{netip.MustParseAddr("192.0.2.1"): noon})
	wantKeptAsJSON(t, map[slog.Level]*big.Int{slog.LevelWarn: big.NewInt(7)})
	wantKeptAsJSON(t, map[string][]upper{"a": {{"b"}}})
	wantKeptAsJSON(t, []role{"admin"})
	wantKeptAsJSON(t, jsontext.Value(`{"a":[1]}`))
}

func TestOwnBinaryEncodingIsUsed(t *testing.T) {
	type stamp struct{ time.Time }
	assert.Equal(t, "the bytes of a value", wantKept(t, raw{"\xff"}), []byte("\xff"))
	wantKept(t, &raw{"\xff"})
	wantKept(t, &raw{})
	wantKept(t, (*raw)(nil))
	wantKept(t, stamp{noon})
	wantKept(t, &stamp{noon})
}

func TestOnlyPointersWithMarshalBinaryHaveAnotherNameThanTheirType(t *testing.T) {
	name := func(name string, err error) string { assert.Must(t, err); return name }
	assert.Equal(t, "the names",
		[]string{name(codec.Check[map[token]*Base]()), name(codec.Check[time.Time]()), name(codec.Check[*url.URL]())},
		[]string{"map[token]*Base", "Time", "*URL (binary)"})
}

func TestMarkupIsNotEscapedAndMapsAreSorted(t *testing.T) {
	encoded := wantKept(t, map[string]string{"c": "<&>", "a": "", "d": "", "b": ""})
	assert.Equal(t, "the text", string(encoded), `{"a":"","b":"","c":"<&>","d":""}`)
}

func TestValuesThatWouldChangeAreRefused(t *testing.T) {
	wantRefusedValue(t, struct{ Body string }{"\x1f\x8b"}, "/Body")
	wantRefusedValue(t, token("\xff"), "UTF-8")
	wantRefusedValue(t, map[string]int{"\xff": 1}, "UTF-8")
	wantRefusedValue(t, struct{ Mean float64 }{math.NaN()}, "/Mean")
	wantRefusedValue(t, new([]int(nil)), "a pointer to nil")
	wantRefusedValue(t, struct{ Cart *map[string]int }{new(map[string]int(nil))}, "/Cart")
	wantRefusedValue(t, map[time.Time]int{noon: 1, noon.In(time.FixedZone("", 0)): 2}, "duplicate")
	loop := &tree{}
	loop.Next = loop
	wantRefusedValue(t, loop, "cycle")
}

func TestRefusalOfATypeNamesTheFieldAndTheRemedy(t *testing.T) {
	type bucket struct {
		Burst  int
		tokens int //nolint:unused // The check must find it.
	}
	type account struct{ Limits map[string][]*bucket }
	wantRefusedType[account](t, "account.Limits[][].tokens is not exported", "export it")
	wantRefusedType[struct{ Feed *url.URL }](t, ".Feed.User.username", "another form")
	wantRefusedType[struct{ *inner }](t, ".inner is not exported")
	wantRefusedType[struct{ Failure error }](t, ".Failure has the interface type", "concrete type")
	wantRefusedType[map[string]any](t, "interface type")
	wantRefusedType[struct{ Done chan int }](t, ".Done", `json:"-"`)
	wantRefusedType[complex128](t, "JSON lacks")
}

func TestInheritedEncodingsAreRefused(t *testing.T) {
	wantRefusedType[Login](t, "Login embeds time.Time, whose MarshalBinary knows nothing of the field User", "a name")
	wantRefusedType[*Login](t, "field User")
	wantRefusedType[[]Login](t, "MarshalJSON knows nothing of the field User")
	wantRefusedType[struct{ Login }](t, "field User")
	wantRefusedType[struct{ *url.URL }](t, "would be called on nil")
}

func TestMethodsThatDoNotUndoEachOtherAreRefused(t *testing.T) {
	wantRefusedType[struct{ Level writeOnly }](t, ".Level", "MarshalText but no UnmarshalText")
	wantRefusedType[readOnly](t, "UnmarshalJSON but no MarshalJSON")
	wantRefusedType[map[string]big.Int](t, "use a pointer")
	wantRefusedType[struct {
		First  upper
		Others map[int][1]struct{ Name upper }
	}](t, ".Others[][].Name", "use a pointer")
	wantRefusedType[map[writeOnly]int](t, "a key of", "no UnmarshalText")
	wantRefusedType[map[upper]int](t, "value receiver")
	wantRefusedType[map[role]int](t, "use string")
	wantRefusedType[map[*time.Time]int](t, "has keys of the type")
	wantRefusedType[map[Base]int](t, "has keys of the type")
}

func TestClashingNamesAndFaultyTagsAreRefused(t *testing.T) {
	wantRefusedType[struct {
		Base
		Other
	}](t, ".Base.ID and ", `.Other.ID both have the name "ID"`)
	wantRefusedType[struct {
		*Base
		Key int `json:"ID"`
	}](t, ".Key both have the name")
	wantRefusedType[Chain](t, "in itself")
	wantRefusedType[struct {
		Roles []string `json:",string"` //nolint:staticcheck // The fault is on purpose.
	}](t, ".Roles has the json option string")
	wantRefusedType[struct {
		Rest map[string]int `json:",embed"`
	}](t, ".Rest has the json option embed")
	wantRefusedType[[]struct {
		Age int `json:",omitEmpty"` //nolint:staticcheck // The fault is on purpose.
	}](t, "Age", "omitempty")
}
