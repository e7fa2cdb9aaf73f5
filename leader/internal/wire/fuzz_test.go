package wire

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// FuzzMessages reads each input as requests, as replies, as a tag and as a notice.
func FuzzMessages(f *testing.F) {
	for _, s := range samples {
		f.Add([]byte(s.text))
	}
	for _, c := range limits {
		if c.limit <= MaxLeases {
			f.Add(fmt.Appendf(nil, c.format, repeated(c.element, c.limit)))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		accepted := map[string]any{}
		allocated := assert.Allocated(func() {
			for kind, decode := range decoders {
				if message, err := decode(data); err == nil {
					accepted[kind] = message
				}
			}
		})
		// The constant covers lists of empty elements that are within their limits.
		if mean := allocated / len(decoders); mean > 32*len(data)+128<<10 {
			t.Errorf("%d bytes allocated %d bytes for each kind of message", len(data), mean)
		}
		for kind, message := range accepted {
			assert.Equal(t, kind+" within the limits", keepsLimits(message), true)
			again, err := decoders[kind](Encode(message))
			assert.Must(t, err)
			assert.Equal(t, kind+" after a round trip", again, message)
		}
		var elements []json.RawMessage
		if json.Unmarshal(data, &elements) == nil {
			assert.Equal(t, "the length", int(lengthOf(data)), len(elements))
		}
	})
}

func keepsLimits(message any) bool {
	ok := true
	switch m := message.(type) {
	case []Request:
		ok = len(m) >= 1 && len(m) <= MaxBatch
		for _, r := range m {
			ok = ok && len(r.Tokens) <= MaxLeases && len(r.Charter.Seats) <= MaxVoters && len(r.Charter.Replaces) <= MaxReplaces
			ok = ok && (r.Check() != nil || isInRange(r))
		}
	case []Reply:
		for _, r := range m {
			ok = ok && max(len(r.Lost), len(r.Evicted), len(r.Status.Holders)) <= MaxLeases && max(len(r.Status.Seats), len(r.Status.Silent)) <= MaxSeats
			ok = ok && keepsLimits(r.Tag)
		}
	case Tag:
		ok = len(m.Seats) <= MaxSeats && len(m.Replaces) <= MaxReplaces && len(m.Changes.Holders) <= MaxChanges
	case []string:
		ok = len(m) <= maxNotice
	}
	return ok
}

// isInRange reports whether the fields that a request's operation uses are within the documented
// limits.
func isInRange(r Request) bool {
	hasNames := min(len(r.Lease), len(r.Holder)) >= 1 && max(len(r.Lease), len(r.Holder)) <= MaxName
	switch r.Op {
	case OpAcquire:
		return hasNames && len(r.Member) <= MaxName && r.TTL >= MinTTL && r.TTL <= MaxTTL
	case OpRelease:
		return hasNames
	case OpFound:
		return len(r.Charter.Seats)%2 == 1 && r.Charter.Group() != 0 && r.Charter.Group() <= maxID
	}
	return true
}
