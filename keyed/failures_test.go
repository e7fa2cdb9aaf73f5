package keyed_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

func divideByRequest(_ *keyed.Entry[int], n int) (int, error) {
	if n < 0 {
		return 0, errors.New("an ordinary error")
	}
	return 1 / n, nil
}

func TestPanicOfAnOperationIsLoggedWithItsStackOnceAMinute(t *testing.T) {
	t.Parallel()
	first := keyed.Op[int, int, int]{Name: "first", Func: divideByRequest}
	second := keyed.Op[int, int, int]{Name: "second", Func: divideByRequest}
	var book *assert.LogBook
	logging := func(node *selkie.Config, _ *keyed.Config[int]) { book = assert.LogOf(&node.Log, slog.LevelError) }
	run(t, 1, func(t *testing.T, c *cluster) {
		fail := func(op keyed.Op[int, int, int], request int) {
			_, err := c.Members()[0].Program().Do(t.Context(), op, "key", request)
			assert.WantError(t, op.Name, err, keyed.ErrNotApplied)
			time.Sleep(time.Second)
		}
		fail(first, -1)
		book.Want(t)
		for range 10 {
			fail(first, 0)
		}
		book.Want(t, "keyed_test.divideByRequest")
		fail(second, 0)
		book.Want(t, `component=keyed/counters operation=second error="panic: runtime error: integer divide by zero" skipped=0`)
		time.Sleep(time.Minute)
		fail(first, 0)
		book.Want(t, "skipped=9")
	}, withOps(first, second), logging)
}

func mergeByPanic(string, []string, []string) []string { panic("out of luck") }

func TestFailedMergeIsLoggedAndKeepsOneValue(t *testing.T) {
	long.Only(t)
	t.Parallel()
	mergeTo := func(text string) func(string, []string, []string) []string {
		return func(string, []string, []string) []string { return []string{text} }
	}
	for want, merge := range map[string]func(string, []string, []string) []string{
		"keyed_test.mergeByPanic": mergeByPanic,
		"invalid UTF-8":           mergeTo("\xff"),
		"a value may have":        mergeTo(strings.Repeat("x", keyed.MaxValue)),
	} {
		log := assert.NewLogger()
		book := assert.BookOf(log, slog.LevelError)
		start := func(ctx context.Context, cfg selkie.Config) (*keyed.Table[[]string], error) {
			cfg.Log = log
			node, err := selkie.Start(ctx, cfg)
			if err != nil {
				return nil, err
			}
			return keyed.Open(node, "lists", keyed.Config[[]string]{Merge: merge})
		}
		selkietest.Run(t, 2, start, func(t *testing.T, c *selkietest.Cluster[*keyed.Table[[]string]]) {
			ctx, left, right := t.Context(), c.Members()[0], c.Members()[1]
			time.Sleep(20 * time.Second)
			c.Partition(left)
			c.AwaitAgreement()
			assert.Must(t, left.Program().Set(ctx, "key", []string{"left"}, 0))
			assert.Must(t, right.Program().Set(ctx, "key", []string{"right"}, 0))
			c.Heal()
			c.AwaitAgreement()
			time.Sleep(30 * time.Second)
			book.Want(t, want)
			got, _, err := left.Program().Get(ctx, "key")
			if text := strings.Join(got, " "); err != nil || (text != "left" && text != "right") {
				t.Errorf("the key has %q and the error %v, want the value of one side", got, err)
			}
		})
	}
}
