package swimtest

import (
	"bytes"
	"testing"
)

// Merge checks that a merge function of a shared map (selkie.MergeFunc) is idempotent, commutative and
// associative for some values of a key. Otherwise the result depends on the order in which writes arrive.
// It reports the first law that is broken.
func Merge(t testing.TB, merge func(key string, a, b []byte) []byte, key string, values ...[]byte) {
	t.Helper()
	f := func(a, b []byte) []byte { return merge(key, bytes.Clone(a), bytes.Clone(b)) }
	for _, a := range values {
		if got := f(a, a); !bytes.Equal(got, a) {
			t.Errorf("not idempotent: %q with itself is %q", a, got)
			return
		}
		for _, b := range values {
			if ab, ba := f(a, b), f(b, a); !bytes.Equal(ab, ba) {
				t.Errorf("not commutative: %q with %q is %q, and the other way round %q", a, b, ab, ba)
				return
			}
			for _, c := range values {
				if left, right := f(f(a, b), c), f(a, f(b, c)); !bytes.Equal(left, right) {
					t.Errorf("not associative: %q, %q and %q are %q from the left, and %q from the right", a, b, c, left, right)
					return
				}
			}
		}
	}
}
