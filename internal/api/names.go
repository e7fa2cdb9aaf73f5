package api

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"unicode/utf8"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// Addressed returns the addresses that a text stands for, at least one, or nothing if the text is no IP
// address. An address without a port has the default one. If that is not listed, it stands for all listed
// addresses with its IP.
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

// An uncarried error says what the API cannot carry, though a node can.
type uncarried string

func (u uncarried) Error() string { return string(u) }
func (uncarried) Unwrap() error   { return errors.ErrUnsupported }

// CheckMapName refuses the names that no segment of a path can have. The error wraps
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

// CheckText refuses a key or a tag that JSON would change. The error wraps [errors.ErrUnsupported].
func CheckText(texts ...string) error {
	for _, text := range texts {
		if !utf8.ValidString(text) {
			return uncarried(fmt.Sprintf("%s is not UTF-8, which the API cannot carry", escape.InQuotes(text)))
		}
	}
	return nil
}
