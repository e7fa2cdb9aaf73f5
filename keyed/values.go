package keyed

import (
	"slices"

	"github.com/selkie-go/selkie/keyed/internal/codec"
)

// combinerOf returns a merge function for encoded values. Ours stays if anything fails.
func combinerOf[V any](merge func(key string, ours, theirs V) V) func(key, ours, theirs []byte) []byte {
	return func(key, ours, theirs []byte) []byte {
		merged, err := guarded(func() ([]byte, error) {
			a, err := codec.Decode[V](slices.Clone(ours))
			if err != nil {
				return nil, err
			}
			b, err := codec.Decode[V](slices.Clone(theirs))
			if err != nil {
				return nil, err
			}
			return codec.Encode(merge(string(key), a, b))
		})
		if err != nil || len(merged) > MaxValue {
			return ours
		}
		return merged
	}
}
