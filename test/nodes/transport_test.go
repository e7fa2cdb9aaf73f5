package nodes

import (
	"net"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPortThatIsTakenForTCPIsAnError(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	assert.Must(t, err)
	defer other.Close()
	if _, err := selkie.WireCompact.Listen(other.Addr().String()); err == nil {
		t.Error("two sockets listen on one port")
	}
}
