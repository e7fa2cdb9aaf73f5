package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/transport/frame"
)

func TestDecodeInJSONDescribesTheFrame(t *testing.T) {
	datagram := frame.Append(nil, frame.Cluster{1, 2, 3, 4}, 0, somePacket(t))
	_, out, complaint := command(datagram, "decode", "-o", "json", "-")
	want := fmt.Sprintf(`{"bytes":%d,"frame":{"cluster":"01020304","bytes":%d},"message":"ping-req"`, len(datagram), frame.Overhead)
	if !strings.HasPrefix(strings.Join(strings.Fields(out), ""), want) {
		t.Errorf("printed %s%s, want %s", out, complaint, want)
	}
}
