package socktable

// Read returns the sockets of a protocol. Those of other users are missing if the system's setting
// security.bsd.see_other_uids is 0.
func Read(protocol Protocol) ([]Socket, error) {
	name := "net.inet.tcp.pcblist"
	if protocol == UDP {
		name = "net.inet.udp.pcblist"
	}
	table, err := sysctl(name)
	if err != nil {
		return nil, err
	}
	return parseFreeBSD(table, protocol)
}
