package socktable

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

var at = netip.MustParseAddrPort

var fixtures = []fixture{
	{versions: flagIPv4, local: "127.0.0.1:7946", isListening: true},
	{versions: flagIPv4, local: "127.0.0.1:7946", remote: "127.0.0.1:50000"},
	{versions: flagIPv4, local: "0.0.0.0:1", isListening: true},
	{versions: flagIPv4 | flagIPv6, local: "[::]:2", isListening: true},
	{versions: flagIPv6, local: "[::]:3", isListening: true},
	{versions: flagIPv4, local: "127.0.0.1:4", remote: "127.0.0.1:7946", isClosed: true},
	{versions: flagIPv4, local: "127.0.0.1:5", remote: "127.0.0.1:7946", isFreed: true},
	{versions: flagIPv6, local: "[::1]:6", remote: "[::1]:7"},
	{versions: flagIPv4, local: "[::ffff:127.0.0.1]:8"},
}

// rowsOfFixtures returns what the parsers should make of the fixtures.
func rowsOfFixtures(process uint32) []Socket {
	rows := []Socket{
		{Local: at("127.0.0.1:7946"), IsListening: true},
		{Local: at("127.0.0.1:7946"), Remote: at("127.0.0.1:50000")},
		{Local: at("0.0.0.0:1"), IsListening: true},
		{Local: at("[::]:2"), IsListening: true},
		{Local: at("[::]:3"), IsListening: true, IsV6Only: true},
		{Local: at("[::1]:6"), Remote: at("[::1]:7"), IsV6Only: true},
		{Local: at("127.0.0.1:8")},
	}
	for i := range rows {
		rows[i].Process = process
	}
	return rows
}

func TestTablesOfMacOSAreReadWhateverTheLengthsOfTheirRecords(t *testing.T) {
	for _, growth := range []int{0, 28, 33} {
		sockets, err := parseXNU(xnuTable(growth, fixtures...))
		assert.Must(t, err)
		assert.Equal(t, "the sockets", sockets, rowsOfFixtures(fixtureProcess))
	}
}

func TestUnknownRecordsOfMacOSAreSkipped(t *testing.T) {
	table := slices.Insert(xnuTable(0, fixtures...), xnuHeaderSize, xnuRecord(0x4000, make([]byte, 5))...)
	sockets, err := parseXNU(table)
	assert.Must(t, err)
	assert.Equal(t, "the sockets", sockets, rowsOfFixtures(fixtureProcess))
}

func TestATableWithOnlyOurOwnSocketsIsRecognised(t *testing.T) {
	sockets := append(rowsOfFixtures(fixtureProcess), Socket{Process: 0})
	assert.Equal(t, "others in our own table", hasOtherProcess(sockets, fixtureProcess), false)
	assert.Equal(t, "others in a complete table", hasOtherProcess(sockets, fixtureProcess+1), true)
}

func TestTablesOfFreeBSDAreRead(t *testing.T) {
	for _, protocol := range []Protocol{TCP, UDP} {
		sockets, err := parseFreeBSD(freeBSDTable(protocol, fixtures...), protocol)
		assert.Must(t, err)
		assert.Equal(t, "the sockets", sockets, rowsOfFixtures(0))
	}
}

// mibTable returns a table of Windows with one row, which unused bytes follow.
func mibTable(fields ...[]byte) []byte {
	return slices.Concat(dword(1), slices.Concat(fields...), make([]byte, 100))
}

func dword(n uint32) []byte { return binary.LittleEndian.AppendUint32(nil, n) }

func TestTablesOfWindowsAreRead(t *testing.T) {
	const listening, established = 2, 5
	ip4, ip6 := []byte{127, 0, 0, 1}, netip.IPv6Loopback().AsSlice()
	peer4, peer6 := []byte{127, 0, 0, 2}, netip.MustParseAddr("::2").AsSlice()
	port, peerPort := []byte{1, 2, 0xff, 0xff}, []byte{1, 3, 0, 0} // The last two bytes are undefined.
	scope, process := dword(9), dword(44)
	for _, c := range []struct {
		layout mibLayout
		table  []byte
		want   Socket
	}{
		{
			mibTCP4, mibTable(dword(listening), ip4, port, peer4, peerPort, process),
			Socket{Local: at("127.0.0.1:258"), IsListening: true},
		},
		{
			mibTCP4, mibTable(dword(established), ip4, port, peer4, peerPort, process),
			Socket{Local: at("127.0.0.1:258"), Remote: at("127.0.0.2:259")},
		},
		{
			mibTCP6, mibTable(ip6, scope, port, peer6, scope, peerPort, dword(established), process),
			Socket{Local: at("[::1]:258"), Remote: at("[::2]:259")},
		},
		{
			mibTCP6, mibTable(ip6, scope, port, peer6, scope, peerPort, dword(listening), process),
			Socket{Local: at("[::1]:258"), IsListening: true},
		},
		{mibUDP4, mibTable(ip4, port, process), Socket{Local: at("127.0.0.1:258")}},
		{mibUDP6, mibTable(ip6, scope, port, process), Socket{Local: at("[::1]:258")}},
	} {
		sockets, err := c.layout.parse(c.table)
		assert.Must(t, err)
		assert.Equal(t, "the sockets", sockets, []Socket{c.want})
	}
}

func TestBrokenTablesAreRefused(t *testing.T) {
	_, err := parseXNU(xnuTable(0, fixtures...)[:100])
	assert.WantError(t, "a cut table of macOS", err, errLayout)
	_, err = parseXNU(append(xnuTable(0)[:xnuHeaderSize], make([]byte, 100)...))
	assert.WantError(t, "a record without a length", err, errLayout)
	_, err = parseFreeBSD(freeBSDTable(TCP, fixtures...)[:500], TCP)
	assert.WantError(t, "a cut table of FreeBSD", err, errLayout)
	_, err = parseFreeBSD(xnuTable(0, fixtures...), TCP)
	assert.WantError(t, "another header", err, errLayout)
	_, err = mibUDP4.parse(dword(1))
	assert.WantError(t, "a cut table of Windows", err, errLayout)
}

func FuzzParsersReturnOnlyPlainAddresses(f *testing.F) {
	f.Add(xnuTable(28, fixtures...))
	f.Add(freeBSDTable(TCP, fixtures...))
	f.Add(freeBSDTable(UDP, fixtures...))
	f.Add(mibTable())
	f.Fuzz(func(t *testing.T, table []byte) {
		check := func(sockets []Socket, err error) {
			if err != nil {
				assert.WantError(t, "parsing", err, errLayout)
			}
			for _, s := range sockets {
				if !s.Local.IsValid() || s.Local.Addr().Is4In6() || s.Remote.Addr().Is4In6() {
					t.Errorf("a row is %+v", s)
				}
			}
		}
		check(parseXNU(table))
		check(parseFreeBSD(table, TCP))
		check(parseFreeBSD(table, UDP))
		for _, layout := range []mibLayout{mibTCP4, mibTCP6, mibUDP4, mibUDP6} {
			check(layout.parse(table))
		}
	})
}
