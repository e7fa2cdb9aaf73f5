package keyed_test

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
)

func TestAllMembersSeeOneTable(t *testing.T) {
	run(t, 4, func(t *testing.T, c *cluster) {
		members := c.Members()
		for i, m := range members {
			count, err := m.Program().Do(t.Context(), add, "visits", 10)
			assert.Must(t, err)
			assert.Equal(t, "the answer", count, 10*(i+1))
		}
		assert.Must(t, members[0].Program().Set(t.Context(), "", 7, 0))
		assert.Must(t, members[1].Program().Delete(t.Context(), "visits"))
		assert.Must(t, members[2].Program().Delete(t.Context(), "never set"))
		for _, m := range members {
			wantValue(t, m, "", 7)
			wantAbsent(t, m, "visits")
		}
		assert.Equal(t, "the client's share", members[3].Program().Stats(), keyed.Stats{})
		assert.Equal(t, "the keys", total(members).Keys, 1)
	}, asClients("m4"))
}

func TestFirstCallsWaitForTheTable(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (program, error) {
		p, err := starter()(ctx, cfg)
		if err == nil {
			_, err = p.Do(ctx, add, "starts", 1)
		}
		return p, err
	}
	for _, size := range []int{1, 2, 5} {
		selkietest.Run(t, size, start, func(t *testing.T, c *cluster) { wantValue(t, c.Members()[0], "starts", size) })
	}
}

func TestMembersWithoutTheTableOwnNothing(t *testing.T) {
	start := func(ctx context.Context, cfg selkie.Config) (program, error) {
		if cfg.Name == "m2" || cfg.Name == "m4" {
			return starter()(ctx, cfg)
		}
		node, err := selkie.Start(ctx, cfg)
		return program{node: node}, err
	}
	selkietest.Run(t, 5, start, func(t *testing.T, c *cluster) {
		m := c.Members()
		awaitRest(c)
		fill(t, m[1], 200)
		m[0].Kill()
		m[2].CutPower()
		m[4].CutPower()
		time.Sleep(time.Minute)
		wantFilled(t, m[3], 200)
	})
}

func TestClientWithoutHostsIsTold(t *testing.T) {
	run(t, 2, func(t *testing.T, c *cluster) {
		wantAbsent(t, c.Members()[0], "key")
		c.Members()[1].Stop()
		_, _, err := c.Members()[0].Program().Get(t.Context(), "key")
		assert.WantError(t, "Get", err, keyed.ErrNotApplied)
		if !strings.Contains(err.Error(), "no member hosts the table") {
			t.Errorf("the error is %q", err)
		}
	}, asClients("m1"))
}

func TestKeysExpire(t *testing.T) {
	extend := keyed.Op[int, time.Duration, time.Duration]{Name: "extend", Func: func(e *keyed.Entry[int], ttl time.Duration) (time.Duration, error) {
		left := e.TTL()
		e.SetTTL(ttl)
		return left, nil
	}}
	run(t, 3, func(t *testing.T, c *cluster) {
		m, ctx := c.Members()[0], t.Context()
		for _, key := range []string{"brief", "counted", "extended", "replaced"} {
			assert.Must(t, m.Program().Set(ctx, key, 1, time.Minute))
		}
		time.Sleep(30 * time.Second)
		_, err := m.Program().Do(ctx, add, "counted", 1)
		assert.Must(t, err)
		left, err := m.Program().Do(ctx, extend, "extended", time.Hour)
		assert.Must(t, err)
		assert.Equal(t, "the time left", left.Round(time.Second), 30*time.Second)
		_, err = m.Program().Do(ctx, extend, "missing", time.Hour)
		assert.Must(t, err)
		assert.Must(t, m.Program().Set(ctx, "replaced", 2, 0))

		time.Sleep(29 * time.Second)
		wantValue(t, m, "brief", 1)
		time.Sleep(10 * time.Second)
		assert.Equal(t, "the keys that no call has removed", total(c.Members()).Keys, 2)
		for _, key := range []string{"brief", "counted", "missing"} {
			wantAbsent(t, m, key)
		}
		wantValue(t, m, "extended", 1)
		wantValue(t, m, "replaced", 2)
	}, withOps(extend))
}

func TestKeysListsEachKeyOnce(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		m := c.Members()[0]
		fill(t, m, 2000)
		assert.Must(t, m.Program().Set(t.Context(), "key199 expired", 0, time.Millisecond))
		time.Sleep(time.Second)
		c.Add() // Parts move during the listing.
		var keys []string
		for key, err := range m.Program().Keys(t.Context(), "key199") {
			assert.Must(t, err)
			keys = append(keys, key)
			time.Sleep(10 * time.Millisecond)
		}
		want := []string{"key199"}
		for i := range 10 {
			want = append(want, keyOf(1990+i))
		}
		assert.Equal(t, "the keys", slices.Sorted(slices.Values(keys)), want)
		for range m.Program().Keys(t.Context(), "") {
			break
		}
	})
}

func TestFailedFunctionChangesNothing(t *testing.T) {
	fail := keyed.Op[int, string, int]{Name: "fail", Func: func(e *keyed.Entry[int], how string) (int, error) {
		e.Set(99)
		e.SetTTL(time.Millisecond)
		switch how {
		case "panic":
			panic("out of luck")
		case "exit":
			runtime.Goexit()
		}
		return 0, errors.New("out of luck")
	}}
	run(t, 2, func(t *testing.T, c *cluster) {
		for _, m := range c.Members() {
			assert.Must(t, m.Program().Set(t.Context(), "key", 1, 0))
			for how, want := range map[string]string{"error": "out of luck", "panic": "panic: out of luck", "exit": "the function has ended its goroutine"} {
				_, err := m.Program().Do(t.Context(), fail, "key", how)
				assert.WantError(t, how, err, keyed.ErrNotApplied)
				failure, _ := errors.AsType[*keyed.FuncError](err)
				assert.Equal(t, how, failure, &keyed.FuncError{Text: want})
			}
			time.Sleep(time.Second)
			wantValue(t, m, "key", 1)
		}
	}, withOps(fail))
}

func TestCallWithoutAChangeSendsNoCopy(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		const latency = 10 * time.Millisecond
		client := c.Members()[2].Program()
		c.SetLatency(latency, latency)
		roundTrips := func(n int) int {
			began := time.Now()
			_, err := client.Do(t.Context(), add, "key", n)
			assert.Must(t, err)
			return int(time.Since(began) / (2 * latency))
		}
		roundTrips(1)
		assert.Equal(t, "the round trips of a change", roundTrips(1), 2)
		for range 100 {
			assert.Equal(t, "the round trips without a change", roundTrips(0), 1)
		}
	}, asClients("m3"))
}

type session struct {
	User  string
	Roles []string
}

func roundTrip[V any](t *testing.T, c *selkietest.Cluster[*selkie.Node], name string, value V) {
	t.Helper()
	var tables []*keyed.Table[V]
	for _, m := range c.Members() {
		table, err := keyed.Open(m.Node(), name, keyed.Config[V]{})
		assert.Must(t, err)
		tables = append(tables, table)
	}
	assert.Must(t, tables[0].Set(t.Context(), "k\x00\xff é", value, 0))
	got, exists, err := tables[1].Get(t.Context(), "k\x00\xff é")
	assert.Must(t, err)
	assert.Equal(t, name, []any{got, exists}, []any{value, true})
}

func TestValuesOfAllKindsTravel(t *testing.T) {
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		roundTrip(t, c, "text", "not UTF-8: \xff")
		roundTrip(t, c, "empty", "")
		roundTrip(t, c, "bytes", []byte(strings.Repeat("x", keyed.MaxValue)))
		roundTrip(t, c, "bool", true)
		roundTrip(t, c, "int64", int64(-1<<63))
		roundTrip(t, c, "uint64", uint64(1<<64-1))
		roundTrip(t, c, "float", 0.1)
		roundTrip(t, c, "binary", netip.MustParseAddr("192.0.2.1"))
		roundTrip(t, c, "struct", session{User: "u1", Roles: []string{"reader"}})
		roundTrip(t, c, "pointer", &session{User: "u1"})
		roundTrip(t, c, "map", map[string]int{"a": 1})
	})
}

func TestOpenRefusesBadSettings(t *testing.T) {
	merge := func(_ string, ours, _ int) int { return ours }
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		node := c.Members()[0].Node()
		_, err := keyed.Open(node, "taken", keyed.Config[int]{})
		assert.Must(t, err)
		for _, test := range []struct {
			name string
			cfg  keyed.Config[int]
			want string
		}{
			{"", keyed.Config[int]{}, "1 to 100 bytes"},
			{"taken", keyed.Config[int]{}, "already has"},
			{"a", keyed.Config[int]{MaxBytes: -1}, "negative"},
			{"a", keyed.Config[int]{GapTime: -1}, "negative"},
			{"a", keyed.Config[int]{Evicts: true, Merge: merge}, "either evicts or merges"},
			{"a", keyed.Config[int]{Ops: []keyed.Operation[int]{add, add}}, "twice"},
			{"a", keyed.Config[int]{Ops: []keyed.Operation[int]{keyed.Op[int, int, int]{Name: "idle"}}}, "no function"},
			{"a", keyed.Config[int]{Ops: []keyed.Operation[int]{keyed.Op[int, int, int]{Name: ".get", Func: add.Func}}}, "dot"},
			{"a", keyed.Config[int]{Ops: []keyed.Operation[int]{nil}}, "nil"},
		} {
			if _, err := keyed.Open(node, test.name, test.cfg); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("the error is %v, want %q", err, test.want)
			}
		}
	})
}

func TestCallsEndWithTheNode(t *testing.T) {
	run(t, 2, func(t *testing.T, c *cluster) {
		p := c.Members()[0].Program()
		assert.Must(t, p.node.Close())
		time.Sleep(time.Millisecond)
		err := p.Set(t.Context(), "key", 1, 0)
		assert.WantError(t, "Set", err, selkie.ErrClosed)
		assert.WantError(t, "Set", err, keyed.ErrNotApplied)
		_, err = keyed.Open(p.node, "late", keyed.Config[int]{})
		assert.WantError(t, "Open", err, selkie.ErrClosed)
	})
}
