package keyed_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

func TestKeysValuesAndAnswersHaveLimits(t *testing.T) {
	grow := keyed.Op[string, bool, string]{Name: "grow", Func: func(e *keyed.Entry[string], isAnswer bool) (string, error) {
		large := strings.Repeat("x", keyed.MaxValue+2)
		if isAnswer {
			e.Set("changed")
			return large, nil
		}
		e.Set(large)
		return "", nil
	}}
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		table, err := keyed.Open(c.Members()[0].Node(), "texts", keyed.Config[string]{Ops: []keyed.Operation[string]{grow}})
		assert.Must(t, err)
		ctx := t.Context()
		assert.Must(t, table.Set(ctx, strings.Repeat("k", keyed.MaxKey), "", 0))
		_, largeValue := table.Do(ctx, grow, "key", false)
		_, largeAnswer := table.Do(ctx, grow, "key", true)
		for what, err := range map[string]error{
			"a long key":     table.Set(ctx, strings.Repeat("k", keyed.MaxKey+1), "", 0),
			"a large Set":    table.Set(ctx, "key", strings.Repeat("x", keyed.MaxValue+1), 0),
			"a large value":  largeValue,
			"a large answer": largeAnswer,
		} {
			assert.WantError(t, what, err, selkie.ErrTooBig)
			assert.WantError(t, what, err, keyed.ErrNotApplied)
		}
		_, exists, err := table.Get(ctx, "key")
		assert.Equal(t, "the key", []any{exists, err}, []any{false, nil})
	})
}

const smallLimit = 400_000

func small(_ *selkie.Config, table *keyed.Config[int]) { table.MaxBytes = smallLimit }

func longKey(i int) string { return keyOf(i) + strings.Repeat(".", 200) }

func TestFullTableRefusesAndRecovers(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		p := c.Members()[0].Program()
		var stored sync.Map
		var count atomic.Int64
		each(5000, func(i int) {
			switch err := p.Set(t.Context(), longKey(i), i, 0); {
			case err == nil:
				stored.Store(i, true)
				count.Add(1)
			case !errors.Is(err, selkie.ErrFull) || !errors.Is(err, keyed.ErrNotApplied):
				t.Error(err)
			}
		})
		assert.AtMost(t, "the keys that fit at least", 1500, int(count.Load()))
		for _, m := range c.Members() {
			assert.AtMost(t, "the bytes of a host", int(m.Program().Stats().Bytes), smallLimit*11/10)
		}

		awaitProblem(c, "is full")

		// The others stand in for a host that fails, even though they are full.
		c.Members()[2].Kill()
		awaitRest(c)
		each(5000, func(i int) {
			_, isStored := stored.Load(i)
			_, exists, err := p.Get(t.Context(), longKey(i))
			if err := errors.Join(err, p.Delete(t.Context(), longKey(i))); err != nil || exists != isStored {
				t.Errorf("key %d: stored %t, found %t, %v", i, isStored, exists, err)
			}
		})
		fill(t, c.Members()[0], 1000)
	}, small)
}

func TestCacheEvictsWhatIsNotUsed(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()[0]
		// A key stays if it is used between any two evictions in its part, of which there are 1,024.
		const hot, rounds, perRound = 50, 100, 100
		fill(t, m, 2*hot)
		for round := range rounds {
			each(perRound, func(i int) {
				if err := m.Program().Set(t.Context(), longKey(round*perRound+i), i, 0); err != nil {
					t.Error(err)
				}
			})
			takeCensus(t, m, hot)
		}
		hotKept, allKept := takeCensus(t, m, hot).right, takeCensus(t, m, 2*hot).right
		assert.AtMost(t, "the evicted keys that were in use", hot-hotKept, hot/3) // It is a tenth on average.
		assert.AtMost(t, "the kept keys that were not", allKept-hotKept, hot/10)
		for _, m := range c.Members() {
			assert.AtMost(t, "the bytes of a host", int(m.Program().Stats().Bytes), smallLimit*12/10)
			assert.AtMost(t, "the bytes that a host keeps at least", smallLimit*6/10, int(m.Program().Stats().Bytes))
		}
	}, small, evicting)
}

func TestBlockedFunctionHoldsUpOnlyItsPart(t *testing.T) {
	var release chan struct{}
	var calls atomic.Int64
	block := keyed.Op[int, int, int]{Name: "block", Func: func(e *keyed.Entry[int], n int) (int, error) {
		calls.Add(1)
		<-release
		return add.Func(e, n)
	}}
	run(t, 3, func(t *testing.T, c *cluster) {
		release = make(chan struct{})
		client := c.Members()[2]
		fill(t, client, 100)
		blocked := make(chan error, 1)
		go func() {
			_, err := client.Program().Do(t.Context(), block, "stuck", 1)
			blocked <- err
		}()
		awaitProblem(c, `the operation "block" has been running`)
		wantFilled(t, client, 100)

		// More calls than may wait for the part end with their contexts.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var waiting sync.WaitGroup
		for range 1500 {
			waiting.Go(func() { _, _ = client.Program().Do(ctx, add, "stuck", 1) })
		}
		waiting.Wait()

		owner := c.Members()[0]
		if !strings.Contains(problemOf(owner), "block") {
			owner = c.Members()[1]
		}
		began := time.Now()
		assert.Must(t, owner.Node().Leave(t.Context()))
		assert.AtMost(t, "the handover", time.Since(began), 2*time.Second)
		close(release)
		assert.WantError(t, "the blocked call", <-blocked, keyed.ErrNotApplied)
		time.Sleep(time.Second)
		wantAbsent(t, client, "stuck")
		assert.Equal(t, "the runs of the function", calls.Load(), 1)
	}, asClients("m3"), withOps(block))
}

func TestOtherOperationsGetAClearError(t *testing.T) {
	run(t, 2, func(t *testing.T, c *cluster) {
		p := c.Members()[0].Program()
		_, unknown := p.Do(t.Context(), impure, "key", 1)
		_, otherTypes := p.Do(t.Context(), keyed.Op[int, string, int]{Name: "add"}, "key", "1")
		for want, err := range map[string]error{`lacks the operation "impure"`: unknown, `"add" with other types`: otherTypes} {
			assert.WantError(t, want, err, keyed.ErrIncompatible)
			assert.WantError(t, want, err, keyed.ErrNotApplied)
			if !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %q, want %q", err, want)
			}
		}
	})
}

func TestOtherTypeGetsAClearError(t *testing.T) {
	for _, isClient := range []bool{false, true} {
		selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
			numbers, err := keyed.Open(c.Members()[0].Node(), "things", keyed.Config[int]{})
			assert.Must(t, err)
			assert.Must(t, numbers.Set(t.Context(), "key", 1, 0))
			texts, err := keyed.Open(c.Members()[1].Node(), "things", keyed.Config[string]{IsClient: isClient})
			assert.Must(t, err)
			for range 2 {
				_, _, err = texts.Get(t.Context(), "key")
				assert.WantError(t, "Get", err, keyed.ErrIncompatible)
				time.Sleep(time.Minute)
			}
			value, _, err := numbers.Get(t.Context(), "key")
			assert.Equal(t, "the key of the first type", []any{value, err}, []any{1, nil})
		})
	}
}

func TestManyBlockedFunctionsLeaveTheOtherPartsAlone(t *testing.T) {
	block := keyed.Op[int, int, int]{Name: "block", Func: func(*keyed.Entry[int], int) (int, error) {
		time.Sleep(time.Second)
		return 0, nil
	}}
	run(t, 2, func(t *testing.T, c *cluster) {
		client := c.Members()[1].Program()
		var blocked sync.WaitGroup
		for i := range 50 {
			blocked.Go(func() { _, _ = client.Do(t.Context(), block, keyOf(i), 0) })
		}
		time.Sleep(10 * time.Millisecond)
		began := time.Now()
		_, err := client.Do(t.Context(), add, "another part", 1)
		assert.Must(t, err)
		assert.AtMost(t, "the call", time.Since(began), 10*time.Millisecond)
		blocked.Wait()
	}, asClients("m2"), withOps(block))
}

func TestCallersShareNoBytesWithTheTable(t *testing.T) {
	raise := keyed.Op[[]byte, bool, []byte]{Name: "raise", Func: func(e *keyed.Entry[[]byte], fails bool) ([]byte, error) {
		value, _ := e.Get()
		value[0]++
		e.Set(value)
		if fails {
			return nil, assert.ErrTest
		}
		return value, nil
	}}
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		table, err := keyed.Open(c.Members()[0].Node(), "bytes", keyed.Config[[]byte]{Ops: []keyed.Operation[[]byte]{raise}})
		assert.Must(t, err)
		value := []byte{1}
		assert.Must(t, table.Set(t.Context(), "key", value, 0))
		for _, fails := range []bool{false, true, false} {
			clear(value)
			answer, _ := table.Do(t.Context(), raise, "key", fails)
			clear(answer)
			value, _, err = table.Get(t.Context(), "key")
			assert.Must(t, err)
		}
		assert.Equal(t, "the value", value, []byte{3})
	})
}
