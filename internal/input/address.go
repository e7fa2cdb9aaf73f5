package input

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
)

// DefaultPort is the port of an address that lacks one.
const DefaultPort = 7946

// maxHost is the longest name in the DNS, with its last dot.
const maxHost = 254

// ErrName means that an address has the right form, but no host can have its name.
var ErrName = errors.New("no host can have this name")

// An Address is a host and a port. The host is a name or an IP address, or empty in ":7946".
type Address struct {
	Host string
	Port uint16
}

// ParseAddress reads "host:port", or a host alone, which gets the given port. An IPv6 address needs
// brackets only before a port. Blanks and quotes around it are ignored. An error begins with the
// quoted address.
func ParseAddress(s string, port uint16) (Address, error) {
	a, err := Split(s, port)
	if err == nil {
		err = checkHost(Bare(s), a.Host)
	}
	if err != nil {
		return Address{}, err
	}
	return a, nil
}

// Split is [ParseAddress] without a check of the host, which may then be a subnet or any name of an
// interface.
func Split(s string, port uint16) (Address, error) {
	s = Bare(s)
	host, service, hasPort := s, "", false
	switch colon := strings.LastIndexByte(s, ':'); {
	case s == "" || s == "[]":
		return Address{}, notAddress(s)
	case strings.Contains(s, "://"):
		return Address{}, fmt.Errorf("%w: leave out the scheme", notAddress(s))
	case s[0] == '[' && s[len(s)-1] == ']':
		host = s[1 : len(s)-1]
	case colon < 0 || isIP(s) && !strings.Contains(s, "/"):
	case s[0] != '[' && strings.Contains(s, "/"): // the port of a subnet follows its length
		if hasPort = colon > strings.IndexByte(s, '/'); hasPort {
			host = s[:colon]
			service = s[colon+1:]
		}
	default:
		var err error
		if host, service, err = net.SplitHostPort(s); err != nil {
			return Address{}, notAddress(s)
		}
		hasPort = true
	}
	if hasPort {
		number, err := strconv.ParseUint(Trim(service), 10, 16)
		if err != nil {
			return Address{}, fmt.Errorf("%w: the port is not a number up to 65535", notAddress(s))
		}
		port = uint16(number)
	}
	return Address{Trim(host), port}, nil
}

func notAddress(s string) error { return fmt.Errorf("%.80q is not host:port", s) }

func isIP(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}

// checkHost returns an error unless the host of the address s is empty, an IP address or a name.
func checkHost(s, host string) error {
	inName := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_.", r) }
	switch odd := strings.IndexFunc(host, func(r rune) bool { return !inName(r) }); {
	case strings.ContainsAny(host, " \t,/[]"):
		return notAddress(s)
	case len(host) > maxHost:
		return fmt.Errorf("%.80q: %w: it has more than %d bytes", s, ErrName, maxHost)
	case host == "" || isIP(host) && !strings.ContainsAny(host, `#"'`) && !strings.ContainsFunc(host, IsBlank):
		return nil
	case odd >= 0:
		return fmt.Errorf("%.80q: %w: it contains %.1q", s, ErrName, host[odd:])
	case isNumber(host):
		return fmt.Errorf("%.80q: %w: a port follows a colon", s, ErrName)
	case strings.Trim(host, "0123456789.") == "":
		return fmt.Errorf("%.80q: %w: an IPv4 address is four numbers up to 255, without leading zeros", s, ErrName)
	}
	return nil
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// String returns "host:port".
func (a Address) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))) }

// Literal returns the address if its host is an IP address.
func (a Address) Literal() (at netip.AddrPort, ok bool) {
	ip, err := netip.ParseAddr(a.Host)
	return netip.AddrPortFrom(ip.Unmap(), a.Port), err == nil
}
