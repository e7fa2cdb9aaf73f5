package foca

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

func TestMessagesHaveFocasNames(t *testing.T) {
	for m, want := range map[swim.Message]string{
		swim.MessagePing: "Ping", swim.MessagePingReq: "PingReq", swim.MessageFeed: "Feed",
		swim.MessageTurnUndead: "TurnUndead", swim.MessageNack: "nack",
	} {
		if got := MessageName(m); got != want {
			t.Errorf("%v is called %q, want %q", m, got, want)
		}
	}
}

func TestProtocolKeepsTheSettings(t *testing.T) {
	if cfg := (swim.Config{Period: time.Minute}); Protocol(cfg) != cfg {
		t.Errorf("got %+v", Protocol(cfg))
	}
}
