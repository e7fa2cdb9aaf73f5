package presence

import (
	"encoding/hex"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// samples has one message of each kind by its bytes, which later releases must still understand.
var samples = map[string][]byte{
	"01" + "0000000000000007" + "04030164" + "03616461" + "036869" + "0162" + "00" + "0163" + "01": delta{
		process: 7, after: 4, through: 7, latest: 8, size: 100,
		changes: []record{{key: "ada", value: []byte("hi")}, {key: "b"}, {key: "c", value: []byte{}}},
	}.encode(),
	"02" + "000000000000000901" + "000000000000000704" + "02" + "e807": fetchRequest{position{9, 1}, cursor{position{7, 4}, 2}, 1000}.encode(),
	"03" + "000000000000000901" + "00000000000000ff":                   comparison{position{9, 1}, 255}.encode(),
	"04" + "060a0000010a1f" + "000000000000000704":                     encodeSightings([]sighting{{addrOf(0), position{7, 4}}}, largePage),
}

func TestTheFormatIsStable(t *testing.T) {
	t.Parallel()
	for want, message := range samples {
		assert.Equal(t, "the bytes", hex.EncodeToString(message), want)
	}
}

func FuzzMessages(f *testing.F) {
	for _, message := range samples {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		wantRoundTrip(t, message, decodeDelta, delta.encode)
		wantRoundTrip(t, message, decodeFetchRequest, fetchRequest.encode)
		wantRoundTrip(t, message, decodeComparison, comparison.encode)
		wantRoundTrip(t, message, decodeSightings, func(known []sighting) []byte { return encodeSightings(known, 1<<30) })

		reader, copied := &Table{limits: defaultLimits}, &replica{}
		if reader.takePage(copied, cursor{}, message) != nil {
			assert.Equal(t, "the entries of a malformed page", len(copied.entries), 0)
		}
		size := 0
		for _, r := range copied.entries {
			size += r.size()
		}
		assert.Equal(t, "the size", reader.view.size, size)
	})
}

// wantRoundTrip checks that a message that can be read is read in the same way after it has been
// written again.
func wantRoundTrip[T any](t *testing.T, message []byte, decode func([]byte) (T, error), encode func(T) []byte) {
	first, err := decode(message)
	if err != nil {
		return
	}
	second, err := decode(encode(first))
	assert.Must(t, err)
	assert.Equal(t, "the message", second, first)
}
