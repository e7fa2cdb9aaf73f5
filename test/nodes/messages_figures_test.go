//go:build unix

package nodes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func loopbackPair(b *testing.B, handle func(selkie.Message)) (from, to *selkie.Node) {
	cfg := selkie.Config{Bind: "127.0.0.1:0"}
	keys(selkie.NewKey())(&cfg)
	from, err := selkie.Start(b.Context(), cfg)
	assert.Must(b, err)
	to, err = selkie.Start(b.Context(), cfg)
	assert.Must(b, err)
	b.Cleanup(func() { assert.Must(b, errors.Join(from.Close(), to.Close())) })
	nodetest.Receive(to, handle)
	assert.Must(b, from.Join(b.Context(), to.Self().Addr().String()))
	return from, to
}

func BenchmarkRequestsOfManyCallers(b *testing.B) {
	from, to := loopbackPair(b, nodetest.Echo)
	for b.Loop() {
		assert.Must(b, atOnce(64, func() error { return nodetest.AskWithin(time.Minute, from, to, make([]byte, 1<<20)) }))
	}
}

// echoOverHTTPS returns a call on kept connections. Neither side allocates more than the body.
func echoOverHTTPS(b *testing.B, callers int, payload []byte) func() error {
	read := func(r io.ReadCloser) ([]byte, error) {
		body := make([]byte, len(payload))
		_, err := io.ReadFull(r, body)
		return body, errors.Join(err, r.Close())
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := read(r.Body)
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body)
	}))
	b.Cleanup(server.Close)
	client := server.Client()
	client.Transport.(*http.Transport).MaxIdleConnsPerHost = callers
	return func() error {
		r, err := http.NewRequestWithContext(b.Context(), http.MethodPost, server.URL, bytes.NewReader(payload))
		if err != nil {
			return err
		}
		answer, err := client.Do(r) //nolint:bodyclose // read closes it
		if err == nil {
			_, err = read(answer.Body)
		}
		return err
	}
}

// cpuOfCalls returns the CPU time of the process while each of some callers makes a number of
// calls.
func cpuOfCalls(b *testing.B, callers, count int, call func() error) float64 {
	var before, after syscall.Rusage
	assert.Must(b, errors.Join(atOnce(callers, call), syscall.Getrusage(syscall.RUSAGE_SELF, &before)))
	assert.Must(b, atOnce(callers, func() (err error) {
		for i := 0; i < count && err == nil; i++ {
			err = call()
		}
		return err
	}))
	assert.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return float64(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// BenchmarkRequestsAgainstHTTPS reports the median ratio of the CPU times of an echo, both sides
// included.
func BenchmarkRequestsAgainstHTTPS(b *testing.B) {
	for _, size := range []int{64, 2 << 10, 64 << 10, 1 << 20} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%dB/callers=%d", size, callers), func(b *testing.B) {
				from, to := loopbackPair(b, nodetest.Echo)
				payload, count := make([]byte, size), min(4096, 128<<20/size)/callers
				ours := func() error {
					_, err := from.Request(b.Context(), to.Self().ID, payload)
					return err
				}
				theirs := echoOverHTTPS(b, callers, payload)
				var ratios []float64
				for b.Loop() {
					ratios = append(ratios, cpuOfCalls(b, callers, count, ours)/cpuOfCalls(b, callers, count, theirs))
				}
				slices.Sort(ratios)
				b.ReportMetric(ratios[len(ratios)/2], "ratio")
			})
		}
	}
}
