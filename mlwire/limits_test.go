package mlwire

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

func TestCompoundTakesWhatItsFieldsCanCount(t *testing.T) {
	for _, c := range []struct{ room, size, want int }{{1 << 20, 1, 255}, {1 << 20, 1 << 16, 1}, {26, 10, 2}, {25, 10, 1}} {
		all := Compound{Room: c.room}
		for range 300 {
			all.Add(bytes.Repeat([]byte{byte(User)}, c.size))
		}
		if got, err := new(Layers).ParseDatagram(nil, all.Append(nil)); err != nil || len(got) != c.want {
			t.Errorf("%+v: %d, %v", c, len(got), err)
		}
	}
}

func TestDecompressionHasALimit(t *testing.T) {
	long.Only(t)
	half := compress(bytes.Repeat([]byte{byte(User)}, maxInflated/2+1))
	twice := Compound{Room: 1 << 20}
	twice.Add(half)
	twice.Add(half)
	deep := []byte{byte(User)}
	for range maxDepth + 1 {
		deep = compress(deep)
	}
	for i, data := range [][]byte{twice.Append(nil), deep} {
		if _, err := new(Layers).ParseDatagram(nil, data); !errors.Is(err, ErrTooBig) {
			t.Error(i, err)
		}
	}
}

func TestDeclaredSizesAllocateNothing(t *testing.T) {
	for _, data := range [][]byte{
		nil,
		encryptedHeader(MaxPayload),
		appendMap([]byte{byte(PushPull)}, []field{{"Nodes", new(maxMembers)}}),
		appendMap([]byte{byte(User)}, []field{{"UserMsgLen", new(MaxPayload)}}),
		[]byte("\x09\x81\xa3Buf\xdb\xff\xff\xff\xff"),
		[]byte("\x09\x81\xa3Buf\xdd\xff\xff\xff\xff"),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := new(Layers).ReadRequest(bytes.NewReader(data))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, io.EOF) || used > 1<<16 {
			t.Errorf("%x: %v after %d bytes", data, err, used)
		}
	}
}

func FuzzDatagram(f *testing.F) {
	for _, section := range []string{"packets", "tolerated", "refused"} {
		for _, v := range vectors(f, section) {
			f.Add([]byte(v.Hex))
		}
	}
	l := keyed()
	f.Fuzz(func(t *testing.T, data []byte) {
		l.ParseDatagram(nil, l.Keys[0].Seal([]byte{0}, nil, data, nil)) // with any padding
		messages, _ := l.ParseDatagram(nil, data)
		for _, m := range messages {
			if again, err := l.ParseDatagram(nil, l.Datagram(m.Append(nil))); err != nil || again[0].String() != m.String() {
				t.Fatal(m, again, err)
			}
		}
	})
}

func FuzzStream(f *testing.F) {
	for _, v := range vectors(f, "streams") {
		f.Add([]byte(v.Client))
	}
	l := keyed()
	f.Fuzz(func(t *testing.T, data []byte) {
		ReadLabel(bytes.NewReader(data))
		m, err := l.ReadRequest(bytes.NewReader(data))
		if err != nil {
			return
		}
		data, _ = l.Request(m)
		if again, err := l.ReadRequest(bytes.NewReader(data)); err != nil || !bytes.Equal(again.appendToStream(nil), m.appendToStream(nil)) {
			t.Fatal(m, again, err)
		}
	})
}

func keyed() *Layers {
	l := &Layers{AcceptPlain: true, Compress: true, Checksum: true, Padded: true}
	key, _ := NewKey(make([]byte, 16))
	l.Keys = append(l.Keys, key)
	return l
}
