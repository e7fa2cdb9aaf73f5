package keyed_test

import (
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

// The tests of package codec have the rules for types. These show that a table applies them.

type nodes = selkietest.Cluster[*selkie.Node]

type privateBucket struct{ tokens int }

func wantErrorWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}

func idleOp[Request, Answer any]() keyed.Op[int, Request, Answer] {
	return keyed.Op[int, Request, Answer]{Name: "idle", Func: func(*keyed.Entry[int], Request) (answer Answer, _ error) { return answer, nil }}
}

func TestTypesThatWouldLoseDataAreRefused(t *testing.T) {
	t.Parallel()
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *nodes) {
		node := c.Members()[0].Node()
		asks, answers := idleOp[privateBucket, int](), idleOp[int, privateBucket]()
		_, err := keyed.Open(node, "table", keyed.Config[privateBucket]{})
		wantErrorWith(t, err, "privateBucket.tokens is not exported")
		_, err = keyed.Open(node, "table", keyed.Config[int]{Ops: []keyed.Operation[int]{asks}})
		wantErrorWith(t, err, `the request of the operation "idle"`)
		_, err = keyed.Open(node, "table", keyed.Config[int]{Ops: []keyed.Operation[int]{answers}})
		wantErrorWith(t, err, `the answer of the operation "idle"`)

		client, err := keyed.Open(node, "table", keyed.Config[int]{IsClient: true})
		assert.Must(t, err)
		_, requestErr := client.Do(t.Context(), asks, "key", privateBucket{tokens: 1})
		_, answerErr := client.Do(t.Context(), answers, "key", 1)
		for _, err := range []error{requestErr, answerErr} {
			assert.WantError(t, "a call", err, keyed.ErrNotApplied)
			wantErrorWith(t, err, "privateBucket.tokens is not exported")
		}
	})
}

func TestValueThatWouldChangeLeavesTheKeyAlone(t *testing.T) {
	t.Parallel()
	type page struct{ Body string }
	spoiled := page{"\x1f\x8b"}
	spoil := keyed.Op[page, bool, page]{Name: "spoil", Func: func(e *keyed.Entry[page], isAnswer bool) (page, error) {
		if isAnswer {
			e.Set(page{"changed"})
			return spoiled, nil
		}
		e.Set(spoiled)
		return page{}, nil
	}}
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *nodes) {
		ctx := t.Context()
		table, err := keyed.Open(c.Members()[0].Node(), "pages", keyed.Config[page]{Ops: []keyed.Operation[page]{spoil}})
		assert.Must(t, err)
		assert.Must(t, table.Set(ctx, "key", page{"good"}, 0))
		_, valueErr := table.Do(ctx, spoil, "key", false)
		_, answerErr := table.Do(ctx, spoil, "key", true)
		for _, err := range []error{table.Set(ctx, "key", spoiled, 0), valueErr, answerErr} {
			assert.WantError(t, "text that is not UTF-8", err, keyed.ErrNotApplied)
			wantErrorWith(t, err, "Body")
		}
		got, _, err := table.Get(ctx, "key")
		assert.Equal(t, "the value", []any{got, err}, []any{page{"good"}, nil})
	})
}

func TestPointerTravelsByItsMarshalBinary(t *testing.T) {
	t.Parallel()
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *nodes) {
		roundTrip(t, c, "address", &url.URL{Scheme: "https", User: url.UserPassword("ada", "secret"), Host: "example.org"})
	})
}

// Release 0.13 writes a *url.URL as JSON, and announces it as it does the type URL of this test.
func TestPointerWithMarshalBinaryIsNeverMixedWithItsJSON(t *testing.T) {
	t.Parallel()
	type URL struct{ Host string }
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *nodes) {
		ctx, older, newer := t.Context(), c.Members()[0].Node(), c.Members()[1].Node()
		addresses, err := keyed.Open(older, "addresses", keyed.Config[*URL]{})
		assert.Must(t, err)
		counts, err := keyed.Open(older, "counts", keyed.Config[int]{Ops: []keyed.Operation[int]{idleOp[int, *URL]()}})
		assert.Must(t, errors.Join(err, addresses.Set(ctx, "key", &URL{"example.org"}, 0)))
		time.Sleep(time.Second)

		upgraded, err := keyed.Open(newer, "addresses", keyed.Config[*url.URL]{})
		assert.Must(t, err)
		_, _, err = upgraded.Get(ctx, "key")
		assert.WantError(t, "a value", err, keyed.ErrIncompatible)
		_, err = counts.Do(ctx, idleOp[int, *url.URL](), "key", 1)
		assert.WantError(t, "an answer", err, keyed.ErrIncompatible)
	})
}
