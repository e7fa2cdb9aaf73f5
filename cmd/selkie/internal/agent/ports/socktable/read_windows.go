package socktable

import (
	"errors"
	"os"
	"syscall"
	"unsafe"
)

// The standard library uses this library too, so package syscall loads it only from the directory
// of the system.
var (
	ipHelper    = syscall.NewLazyDLL("iphlpapi.dll")
	getTCPTable = ipHelper.NewProc("GetExtendedTcpTable")
	getUDPTable = ipHelper.NewProc("GetExtendedUdpTable")
)

const (
	classTCP = 5 // This is TCP_TABLE_OWNER_PID_ALL.
	classUDP = 1 // This is UDP_TABLE_OWNER_PID.

	errNotSupported = syscall.Errno(50) // This is ERROR_NOT_SUPPORTED.

	// firstSize is enough for the tables of most machines, which then take one call each.
	firstSize = 32 << 10
	// fetchTries limits the attempts to read a table that outgrows its buffer while it is read.
	fetchTries = 5
)

// A query selects the table of one protocol and one version of IP.
type query struct {
	function      *syscall.LazyProc
	class, family uintptr
	layout        mibLayout
}

var queries = [...][]query{
	TCP: {{getTCPTable, classTCP, syscall.AF_INET, mibTCP4}, {getTCPTable, classTCP, syscall.AF_INET6, mibTCP6}},
	UDP: {{getUDPTable, classUDP, syscall.AF_INET, mibUDP4}, {getUDPTable, classUDP, syscall.AF_INET6, mibUDP6}},
}

// Read returns the sockets of a protocol. They include closed connections.
func Read(protocol Protocol) ([]Socket, error) {
	var all []Socket
	for _, q := range queries[protocol] {
		table, err := q.fetch()
		if errors.Is(err, errNotSupported) { // The machine lacks this version of IP.
			continue
		}
		if err != nil {
			return nil, err
		}
		sockets, err := q.layout.parse(table)
		if err != nil {
			return nil, err
		}
		all = append(all, sockets...)
	}
	return all, nil
}

func (q query) fetch() ([]byte, error) {
	if err := q.function.Find(); err != nil {
		return nil, err
	}
	const isSorted, reserved = 0, 0
	size := uint32(firstSize)
	for try := 1; ; try++ {
		table := make([]byte, size)
		// The result is the code of the error.
		result, _, _ := q.function.Call(uintptr(unsafe.Pointer(&table[0])), uintptr(unsafe.Pointer(&size)),
			isSorted, q.family, q.class, reserved)
		errno := syscall.Errno(uint32(result))
		if errno == 0 {
			return table, nil
		}
		if errno != syscall.ERROR_INSUFFICIENT_BUFFER || try == fetchTries {
			return nil, os.NewSyscallError(q.function.Name, errno)
		}
		size += size / 4 // The call has set the size that it needs, and the table may grow further.
	}
}
