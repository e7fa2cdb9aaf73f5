package socktable

import (
	"os"
	"sync"
)

// Read returns the sockets of a protocol. The error may be [ErrHidden].
func Read(protocol Protocol) ([]Socket, error) {
	if err := checkVisibility(); err != nil {
		return nil, err
	}
	return read(protocol)
}

// checkVisibility fails if this process is shown only its own sockets. Since macOS 27 that depends
// on how the program and its ancestors are signed, and the kernel reports no error. The daemons of
// the system always have some sockets, so complete tables show other processes.
var checkVisibility = sync.OnceValue(func() error {
	for _, protocol := range []Protocol{UDP, TCP} {
		sockets, err := read(protocol)
		if err != nil {
			return err
		}
		if hasOtherProcess(sockets, uint32(os.Getpid())) {
			return nil
		}
	}
	return ErrHidden
})

func read(protocol Protocol) ([]Socket, error) {
	name := "net.inet.tcp.pcblist_n"
	if protocol == UDP {
		name = "net.inet.udp.pcblist_n"
	}
	table, err := sysctl(name)
	if err != nil {
		return nil, err
	}
	return parseXNU(table)
}
