//go:build unix

package selkie

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"
)

func loopbackPair(b *testing.B, handle func(Message)) (from, to *Node) {
	cfg := Config{Bind: "127.0.0.1:0"}
	keys(NewKey())(&cfg)
	from, err := Start(b.Context(), cfg)
	must(b, err)
	to, err = Start(b.Context(), cfg)
	must(b, err)
	b.Cleanup(func() { must(b, errors.Join(from.Close(), to.Close())) })
	receive(to, handle)
	must(b, from.Join(b.Context(), to.Self().Addr().String()))
	return from, to
}

func BenchmarkRequestsOfManyCallers(b *testing.B) {
	from, to := loopbackPair(b, echo)
	for b.Loop() {
		must(b, atOnce(64, func() error { return askWithin(time.Minute, from, to, make([]byte, 1<<20)) }))
	}
}

func BenchmarkRequestsAgainstHTTPS(b *testing.B) {
	from, to := loopbackPair(b, echo)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	defer server.Close()
	for _, size := range []int{64, 2 << 10, 64 << 10, 1 << 20} {
		payload := make([]byte, size)
		cpu := func(call func() error) float64 {
			var before, after syscall.Rusage
			must(b, errors.Join(call(), syscall.Getrusage(syscall.RUSAGE_SELF, &before)))
			for range b.N * min(3000, 64<<20/size) {
				must(b, call())
			}
			must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
			return float64(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
		}
		ours := cpu(func() error { return askWithin(time.Minute, from, to, payload) })
		b.ReportMetric(ours/cpu(func() error {
			r, err := http.NewRequestWithContext(b.Context(), http.MethodPost, server.URL, bytes.NewReader(payload))
			must(b, err)
			answer, err := server.Client().Do(r)
			must(b, err)
			_, err = io.ReadAll(answer.Body)
			return errors.Join(err, answer.Body.Close())
		}), fmt.Sprintf("ratio-%dB", size))
	}
}
