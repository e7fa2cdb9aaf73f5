package selkie

import (
	"net"
	"testing"
)

func TestPortThatIsTakenForTCPIsAnError(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer other.Close()
	if _, err := WireCompact.Listen(other.Addr().String()); err == nil {
		t.Error("two sockets listen on one port")
	}
}
