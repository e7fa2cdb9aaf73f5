package counters

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed"
)

// A Call is what a load does.
type Call uint8

// These are the calls. A blob has BlobBytes.
const (
	Add Call = iota
	Get
	Echo // It is a bare request to a host, without the table.
	SetBlob
	GetBlob
)

// BlobBytes is the size of a large value.
const BlobBytes = 100_000

// A Load lets some callers make one call after another, for random keys.
type Load struct {
	Call          Call
	Callers, Keys int
	Prefix        string
	Pause         time.Duration
	// IsOnce calls each key once instead. The load's end waits for that.
	IsOnce bool
	// IsAudited times each call, and compares the counters with the answers at the end.
	IsAudited bool
}

// A Result is what has come of a load. The last three fields need an audit.
type Result struct {
	Answered, Failed int
	FirstError       string
	Slowest          time.Duration
	Lost, Doubled    int
}

// A tally has the outcomes of a load so far.
type tally struct {
	answered atomic.Int64

	mu     sync.Mutex
	result Result
	// least and most are the values that each counter may have.
	least, most map[string]int
}

func (l Load) key(i int) string { return fmt.Sprintf("%s%07d", l.Prefix, i) }

// begin starts a load, and returns the function that ends it.
func (p *program) begin(l Load) (end func() Result) {
	call, next := p.caller(l.Call), l.keys()
	t := &tally{least: make(map[string]int), most: make(map[string]int)}
	var isOver atomic.Bool
	var callers sync.WaitGroup
	for range l.Callers {
		callers.Go(func() {
			for key, ok := next(); ok && (l.IsOnce || !isOver.Load()); key, ok = next() {
				t.call(call, key, l.IsAudited)
				time.Sleep(l.Pause)
			}
		})
	}
	return func() Result {
		isOver.Store(true)
		callers.Wait()
		t.result.Answered = int(t.answered.Load())
		p.audit(t)
		return t.result
	}
}

// keys returns a function that gives each call its key.
func (l Load) keys() func() (key string, ok bool) {
	if l.IsOnce {
		var next atomic.Int64
		return func() (string, bool) {
			i := int(next.Add(1))
			return l.key(i - 1), i <= l.Keys
		}
	}
	keys := make([]string, l.Keys)
	for i := range keys {
		keys[i] = l.key(i)
	}
	return func() (string, bool) { return keys[rand.IntN(len(keys))], true }
}

func (p *program) caller(call Call) func(ctx context.Context, key string) error {
	const shifts = 250
	blob := make([]byte, BlobBytes+shifts)
	for i := range blob {
		blob[i] = byte(i)
	}
	hosts := slices.DeleteFunc(slices.Collect(p.node.Members()), func(m selkie.Member) bool {
		return m.Self || m.State != selkie.Alive
	})
	return func(ctx context.Context, key string) (err error) {
		switch call {
		case Add:
			_, err = p.counters.Do(ctx, increment, key, 1)
		case Get:
			_, _, err = p.counters.Get(ctx, key)
		case Echo:
			_, err = p.node.Request(ctx, hosts[rand.IntN(len(hosts))].ID, []byte(key))
		case SetBlob:
			shift := rand.IntN(shifts) // A value that stays the same would not be copied.
			err = p.blobs.Set(ctx, key, blob[shift:shift+BlobBytes], 0)
		case GetBlob:
			_, _, err = p.blobs.Get(ctx, key)
		}
		return err
	}
}

// call gives each call a deadline, as a real program would.
func (t *tally) call(call func(context.Context, string) error, key string, isAudited bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	began := time.Now()
	err := call(ctx, key)
	if err == nil {
		t.answered.Add(1)
	}
	if err == nil && !isAudited {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Slowest = max(t.result.Slowest, time.Since(began))
	if err == nil {
		t.least[key]++
	} else {
		t.fail(err)
	}
	if !errors.Is(err, keyed.ErrNotApplied) {
		t.most[key]++
	}
}

func (t *tally) fail(err error) {
	if t.result.Failed == 0 {
		t.result.FirstError = err.Error()
	}
	t.result.Failed++
}

func (p *program) audit(t *tally) {
	for key, most := range t.most {
		count, _, err := p.counters.Get(context.Background(), key)
		if err != nil {
			t.fail(err)
		}
		t.result.Lost += max(t.least[key]-count, 0)
		t.result.Doubled += max(count-most, 0)
	}
}
