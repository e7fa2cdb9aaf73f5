package tcp

import (
	"bytes"
	"io"
	"net/netip"
	"runtime"
	"testing"
	"testing/iotest"
)

func FuzzFrames(f *testing.F) {
	f.Add(appendSignal(appendFrame(appendAddr(nil, addr(1)), []byte("datagram")), bye))
	f.Add(appendFrame(nil, make([]byte, 3*firstRead)))
	f.Add([]byte{0xff, 0xff, 1})
	f.Add([]byte{0, 0, 0})
	f.Fuzz(func(t *testing.T, input []byte) {
		if at, err := (&frameReader{from: bytes.NewReader(input)}).addr(addr(9).Addr()); err == nil && (!at.IsValid() || at.Port() == 0 || at.Addr().IsUnspecified()) {
			t.Errorf("the address %v", at)
		}
		var again []byte
		for frames := (&frameReader{from: iotest.HalfReader(bytes.NewReader(input))}); ; {
			data, s, err := frames.next()
			switch {
			case err != nil && bytes.HasPrefix(input, again):
				return
			case err != nil, (s == noSignal) == (len(data) == 0):
				t.Fatalf("read %x, then %x and signal %d: %v", again, data, s, err)
			case s != noSignal:
				again = appendSignal(again, s)
			default:
				again = appendFrame(again, data)
			}
		}
	})
}

func TestDeclaredLengthAllocatesNothing(t *testing.T) {
	const runs = 1000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		if _, _, err := (&frameReader{from: bytes.NewReader([]byte{0xff, 0xff, 1})}).next(); err != io.ErrUnexpectedEOF {
			t.Fatal(err)
		}
	}
	if runtime.ReadMemStats(&after); (after.TotalAlloc-before.TotalAlloc)/runs > 4*firstRead {
		t.Errorf("%d bytes for each", (after.TotalAlloc-before.TotalAlloc)/runs)
	}
}

func TestWildcardOfACallerIsItsHost(t *testing.T) {
	hello := appendAddr(nil, netip.MustParseAddrPort("[::]:7946"))
	if at, err := (&frameReader{from: bytes.NewReader(hello)}).addr(addr(1).Addr()); err != nil || at != addr(1) {
		t.Error(at, err)
	}
}
