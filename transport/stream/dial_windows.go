package stream

import (
	"context"
	"syscall"
	"time"
	"unsafe"
)

// refusalTime is how long Windows repeats a refused request for a connection before it reports the
// refusal.
const refusalTime = 2 * time.Second

// Names of mstcpip.h.
const (
	sioTCPInitialRTO     = syscall.IOC_IN | syscall.IOC_VENDOR | 17
	unspecifiedRTT       = 0xffff
	noSYNRetransmissions = 0xfe
)

// A dialWatch makes a dial see a refusal in time. Its cause is not reported here.
type dialWatch struct{}

func (dialWatch) end(string) (gotICMP bool) { return false }

// prepare turns the repeats off if the dial would end before it sees a refusal.
func (dialWatch) prepare(ctx context.Context, _, _ string, raw syscall.RawConn) error {
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > refusalTime {
		return nil
	}
	return raw.Control(func(fd uintptr) {
		parameters := struct {
			rtt     uint16
			repeats uint8
		}{unspecifiedRTT, noSYNRetransmissions}
		var returned uint32
		// The dial works without it.
		_ = syscall.WSAIoctl(syscall.Handle(fd), sioTCPInitialRTO, (*byte)(unsafe.Pointer(&parameters)), uint32(unsafe.Sizeof(parameters)), nil, 0, &returned, nil, 0)
	})
}
