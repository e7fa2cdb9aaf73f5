package api

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// Addressed returns the addresses that text refers to, or nil if it is not an IP address. A missing
// port means the default port. If listed lacks that address but has others with the same IP,
// Addressed returns those instead.
func Addressed(text string, listed iter.Seq[netip.AddrPort]) []netip.AddrPort {
	parsed, err := input.ParseAddress(text, 0)
	at, isIP := parsed.Literal()
	if err != nil || !isIP {
		return nil
	}
	if withDefault, _ := input.ParseAddress(text, input.DefaultPort); withDefault == parsed {
		return []netip.AddrPort{at} // The text has a port.
	}
	usual := []netip.AddrPort{netip.AddrPortFrom(at.Addr(), input.DefaultPort)}
	var others []netip.AddrPort
	for other := range listed {
		if other == usual[0] {
			return usual
		}
		if other.Addr() == at.Addr() {
			others = append(others, other)
		}
	}
	if others == nil {
		return usual
	}
	return others
}

// An uncarried error describes a value that a node accepts but the HTTP API cannot represent.
type uncarried string

func (u uncarried) Error() string { return string(u) }
func (uncarried) Unwrap() error   { return errors.ErrUnsupported }

// CheckMapName refuses map names that cannot be a URL path segment. The error wraps
// [errors.ErrUnsupported].
func CheckMapName(name string) error {
	switch name {
	case "":
		return uncarried("the name of the map is empty")
	case "/":
		return uncarried(`the name of the map is "/", which the API cannot carry`)
	}
	return nil
}

// MapPath returns the path of the map with a valid name.
func MapPath(name string) string {
	segment := url.PathEscape(name)
	if name == "." || name == ".." {
		segment = strings.Repeat("%2E", len(name))
	}
	return "/api/v1/maps/" + segment
}

// CheckText refuses a key or a tag that is not valid UTF-8, which JSON requires. The error wraps
// [errors.ErrUnsupported].
func CheckText(texts ...string) error {
	for _, text := range texts {
		if !utf8.ValidString(text) {
			return uncarried(fmt.Sprintf("%s is not UTF-8, which a JSON string must be", escape.InQuotes(text)))
		}
	}
	return nil
}
