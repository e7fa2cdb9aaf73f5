package farm

import (
	"context"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// keyedCalls is how many calls, each with a key of its own, make one round of [CheckKeys].
const keyedCalls = 400

// CheckKeys checks when calls with a key leave their owner, and when they stay. connect starts the
// servers and the client.
func CheckKeys(t *testing.T, connect func(*testing.T, *Farm) Call) {
	t.Helper()
	for name, check := range map[string]func(*testing.T, *Farm, Call){
		"they leave a hung owner and return": checkHungOwner,
		"they stay with a slow owner":        checkSlowOwner,
		"they stay if some calls time out":   checkOwnerOfLongPolls,
		"they stay if all calls time out":    checkTimeoutsEverywhere,
		"they stay if the caller cancels":    checkCancelledCalls,
		"they stay through a short pause":    checkShortPause,
	} {
		t.Run(name, func(t *testing.T) {
			Run(t, 3, 1, func(t *testing.T, f *Farm) { check(t, f, connect(t, f)) })
		})
	}
}

// round makes a round of calls, and returns how many each server has got, and how many have failed.
func (f *Farm) round(deadline time.Duration, call Call) (shares []int32, failed int) {
	for _, m := range f.Servers {
		m.Calls.Store(0)
	}
	failed = Load(keyedCalls, deadline, call)
	for _, m := range f.Servers {
		shares = append(shares, m.Calls.Load())
	}
	return shares, failed
}

// wantKeysToStay checks that each server gets the same calls before and after a change.
func (f *Farm) wantKeysToStay(t *testing.T, deadline time.Duration, call Call, change func()) {
	t.Helper()
	owned, _ := f.round(time.Second, call)
	change()
	shares, _ := f.round(deadline, call)
	assert.Equal(t, "the calls of each server", shares, owned)
}

func checkHungOwner(t *testing.T, f *Farm, call Call) {
	t.Helper()
	owned, _ := f.round(time.Second, call)
	f.Servers[0].Hangs.Store(true)
	_, failed := f.round(time.Second, call)
	assert.AtMost(t, "failed calls until the hang is noticed", failed, 50)
	_, failed = f.round(time.Second, call)
	assert.AtMost(t, "failed trials", failed, 3)

	f.Servers[0].Hangs.Store(false)
	f.round(time.Second, call)
	shares, failed := f.round(time.Second, call)
	assert.Equal(t, "failed calls after the recovery", failed, 0)
	assert.Equal(t, "the calls of each server after the recovery", shares, owned)
}

func checkSlowOwner(t *testing.T, f *Farm, call Call) {
	t.Helper()
	f.wantKeysToStay(t, time.Minute, call, func() { f.Servers[0].Delay.Store(int64(20 * time.Second)) })
}

func checkOwnerOfLongPolls(t *testing.T, f *Farm, call Call) {
	t.Helper()
	mixed := func(ctx context.Context, key string) error {
		f.Servers[0].Hangs.Store(key[len(key)-1] != '0') // It answers one call in ten.
		return call(ctx, key)
	}
	owned, _ := f.round(time.Second, call)
	shares, _ := f.round(time.Second, mixed)
	assert.Equal(t, "the calls of each server", shares, owned)
}

func checkTimeoutsEverywhere(t *testing.T, f *Farm, call Call) {
	t.Helper()
	f.wantKeysToStay(t, 100*time.Millisecond, call, func() {
		for _, m := range f.Servers {
			m.Delay.Store(int64(time.Second))
		}
	})
}

func checkCancelledCalls(t *testing.T, f *Farm, call Call) {
	t.Helper()
	impatient := func(ctx context.Context, key string) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer time.AfterFunc(100*time.Millisecond, cancel).Stop()
		return call(ctx, key)
	}
	f.wantKeysToStay(t, time.Second, impatient, func() { f.Servers[0].Delay.Store(int64(time.Second)) })
}

func checkShortPause(t *testing.T, f *Farm, call Call) {
	t.Helper()
	f.wantKeysToStay(t, 30*time.Millisecond, call, func() {
		f.Servers[0].Hangs.Store(true)
		time.AfterFunc(700*time.Millisecond, func() { f.Servers[0].Hangs.Store(false) })
	})
}
