package memberlist

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestBindAddrThatIsNoIPIsNoWildcard(t *testing.T) {
	for addr, isValid := range map[string]bool{"localhost": true, "[127.0.0.1]": true, "127.0.0.1:7946": false, "[]": false, "no host": false} {
		transport, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{addr}})
		if err == nil {
			defer transport.Shutdown()
		}
		if (err == nil) != isValid || err == nil && !transport.bound().IP.IsLoopback() {
			t.Error(addr, err)
		}
	}
}

// An original may advertise "::".
func TestDialOfTheIPv6WildcardReachesAListenerOnIPv4(t *testing.T) {
	transport, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{"127.0.0.1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = transport.Shutdown() }()
	conn, err := transport.DialTimeout(fmt.Sprint("[::]:", transport.GetAutoBindPort()), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

func TestOnlyTheIPv4WildcardNeedsAPrivateAddress(t *testing.T) {
	loopback, public, private := net.ParseIP("127.0.0.1"), net.ParseIP("2600::1"), net.ParseIP("10.0.0.1")
	for _, c := range []struct {
		bind string
		own  []net.IP
		want net.IP
	}{
		{"0.0.0.0", []net.IP{public, private}, private},
		{"0.0.0.0", []net.IP{loopback, public}, nil},
		{"::", []net.IP{public, private}, private},
		{"::", []net.IP{loopback, public}, public},
		{"", nil, loopback},
	} {
		if got, err := chooseAddress(c.bind, c.own); !got.Equal(c.want) || (err == nil) != (c.want != nil) {
			t.Error(c, got, err)
		}
	}
}

func TestWriteWaitsForRoomInTheSendBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			fullFor    time.Duration
			then, want error
		}{{0, nil, nil}, {3 * time.Second, nil, nil}, {time.Second, net.ErrClosed, net.ErrClosed}, {time.Hour, nil, syscall.EAGAIN}} {
			began := time.Now()
			err := whileBufferIsFull(func() error {
				if time.Since(began) < c.fullFor {
					return fmt.Errorf("send: %w", syscall.EAGAIN)
				}
				return c.then
			})
			if late := time.Since(began) - min(c.fullFor, maxBufferWait); !errors.Is(err, c.want) || late > 2*time.Millisecond {
				t.Error(c, err, late)
			}
		}
	})
}
