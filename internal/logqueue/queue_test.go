package logqueue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A reader is a handler that writes text, and can be made to stand still or fail.
type reader struct {
	slog.Handler
	text *bytes.Buffer
	hold chan struct{} // Handle waits for it, if it is not nil
	fail func() error
	slow time.Duration // of Enabled
}

func newReader(level slog.Leveler) *reader {
	var text bytes.Buffer
	return &reader{text: &text, Handler: slog.NewTextHandler(&text, &slog.HandlerOptions{
		Level: level,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		},
	})}
}

func (r *reader) Enabled(ctx context.Context, level slog.Level) bool {
	time.Sleep(r.slow)
	return r.Handler.Enabled(ctx, level)
}

func (r *reader) Handle(ctx context.Context, record slog.Record) error {
	if r.hold != nil {
		<-r.hold
	}
	if r.fail != nil {
		return r.fail()
	}
	return r.Handler.Handle(ctx, record)
}

func (r *reader) want(t *testing.T, lines ...string) {
	t.Helper()
	if got := strings.TrimSpace(r.text.String()); got != strings.Join(lines, "\n") {
		t.Errorf("got\n%s\nwant\n%s", got, strings.Join(lines, "\n"))
	}
}

func TestLinesKeepTheirOrderAndContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReader(slog.LevelInfo)
		log, q := Wrap(slog.New(r).With("node", 1))
		if again, same := Wrap(log); again != log || same != q {
			t.Error("a logger with a queue was given another one")
		}
		log.Info("one")
		log.Debug("not enabled")
		log.WithGroup("part").With("x", 2).Info("two", "y", 3)
		log.Info("three")
		q.Flush(time.Second)
		r.want(t, "level=INFO msg=one node=1", "level=INFO msg=two node=1 part.x=2 part.y=3", "level=INFO msg=three node=1")
	})
}

func TestReaderThatStopsHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReader(slog.LevelInfo)
		r.hold = make(chan struct{})
		log, q := Wrap(slog.New(r))
		const lines = 10_000
		for i := range lines {
			log.Info("line", "i", i, "text", strings.Repeat("x", 1000))
		}
		dropped := q.Dropped()
		if q.bytes > Limit || dropped == 0 {
			t.Errorf("%d bytes wait, %d lines were dropped", q.bytes, dropped)
		}
		began := time.Now()
		close(r.hold)
		synctest.Wait()
		log.Info("it goes on")
		q.Flush(time.Second)
		if time.Since(began) != 0 {
			t.Error("Flush waited for nothing")
		}
		written := strings.Split(strings.TrimSpace(r.text.String()), "\n")
		if len(written) != lines-int(dropped)+2 {
			t.Fatalf("%d lines of %d, %d dropped", len(written), lines, dropped)
		}
		for i, line := range written[:len(written)-2] {
			if !strings.Contains(line, fmt.Sprintf("i=%d ", i)) {
				t.Fatalf("line %d is %.60s", i, line)
			}
		}
		last := written[len(written)-2:]
		if !strings.HasSuffix(last[0], fmt.Sprintf("dropped=%d", dropped)) || !strings.Contains(last[1], "it goes on") {
			t.Errorf("the last lines are %q", last)
		}
	})
}

func TestDropsAreDatedFromTheBeginningOfTheirSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		want := func(when string, want time.Time) {
			t.Helper()
			synctest.Wait()
			since, isDropping := q.DroppingSince()
			if !since.Equal(want) || isDropping == want.IsZero() {
				t.Errorf("%s: got %v and %t, want %v", when, since, isDropping, want)
			}
		}
		q.Add(1, func() error { return nil })
		want("before any drop", time.Time{})

		began := time.Now()
		for range 3 {
			q.Add(1, func() error { return io.ErrClosedPipe })
			time.Sleep(dropMemory)
		}
		want("after failed writes", began)
		time.Sleep(time.Second)
		want("after a pause", time.Time{})

		q.Add(Limit+1, func() error { return nil })
		want("after an overflow", time.Now())
	})
}

func TestFlushGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReader(slog.LevelInfo)
		r.hold = make(chan struct{})
		log, q := Wrap(slog.New(r))
		for range 3 {
			log.Info("line")
		}
		began := time.Now()
		q.Flush(time.Second)
		if took := time.Since(began); took != time.Second {
			t.Errorf("took %v", took)
		}
		if q.Dropped() != 2 || len(q.waiting) != 0 {
			t.Errorf("%d dropped, %d wait", q.Dropped(), len(q.waiting))
		}
		close(r.hold) // the test fails if a goroutine is left
	})
}

func TestHandlerThatFailsEndsNothing(t *testing.T) {
	for name, fail := range map[string]func() error{
		"panic": func() error { panic("broken") },
		"exit":  func() error { runtime.Goexit(); return nil },
		"error": func() error { return io.ErrClosedPipe },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReader(slog.LevelInfo)
				log, q := Wrap(slog.New(r))
				log.Info("one")
				synctest.Wait()
				r.fail = fail
				log.Info("lost")
				log.Info("lost")
				synctest.Wait()
				if q.Dropped() != 2 || q.done != nil {
					t.Errorf("%d dropped, it goes on: %v", q.Dropped(), q.done != nil)
				}
				r.fail = nil
				log.Info("two")
				q.Flush(time.Second)
				r.want(t, "level=INFO msg=one", "level=INFO msg=two",
					`level=WARN msg="log lines were dropped: the reader of the log was too slow" dropped=2`)
			})
		})
	}
}

func TestSlowEnabledHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var level slog.LevelVar
		r := newReader(&level)
		r.slow = time.Second
		log, q := Wrap(slog.New(r))
		began := time.Now()
		for range 100 {
			log.Debug("detail")
		}
		if time.Since(began) != 0 {
			t.Error("it waited")
		}
		q.Flush(time.Hour)
		r.want(t)
		if log.Enabled(t.Context(), slog.LevelDebug) {
			t.Error("the answer was not remembered")
		}
		q.Flush(time.Hour)
		level.Set(slog.LevelDebug)
		time.Sleep(5 * time.Second)
		log.Debug("asks again") // by the answer of before
		time.Sleep(5 * time.Second)
		log.Debug("detail")
		q.Flush(time.Hour)
		r.want(t, "level=DEBUG msg=detail")
	})
}

func TestZeroQueueWritesOnceEach(t *testing.T) {
	var q Queue
	var written atomic.Int64
	for range 1000 {
		q.Add(1, func() error { written.Add(1); return nil })
	}
	q.Flush(time.Minute)
	if written.Load() != 1000 || q.Dropped() != 0 {
		t.Errorf("%d written, %d dropped", written.Load(), q.Dropped())
	}
}
