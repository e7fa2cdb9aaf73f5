package codec_test

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/codec"
)

func benchmark[T any](b *testing.B, name string, value T) {
	encoded, err := codec.Encode(value)
	if err != nil {
		b.Fatal(err)
	}
	b.Run(name+"/encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			codec.Encode(value)
		}
	})
	b.Run(name+"/decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			codec.Decode[T](encoded)
		}
	})
}

func BenchmarkValues(b *testing.B) {
	type session struct {
		User  string
		Since time.Time
		Roles []string
		Cart  map[string]int
	}
	since := time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)
	benchmark(b, "int", 123456)
	benchmark(b, "string", strings.Repeat("x", 100))
	benchmark(b, "bytes", make([]byte, 100))
	benchmark(b, "binary", since)
	benchmark(b, "struct", session{"ada", since, []string{"reader", "writer"}, map[string]int{"milk": 2, "tea": 1}})
}
