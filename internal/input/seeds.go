package input

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ParseSeed reads the address of another member, see [ParseAddress]. It needs a host, and its port
// is not 0. The prefix dns+ changes nothing: other programs require it for names with several
// addresses.
func ParseSeed(s string) (Address, error) {
	s = Bare(s)
	rest, dns := CutKeyword(s, "dns+")
	switch a, err := ParseAddress(rest, DefaultPort); {
	case dns && rest == "":
		return Address{}, fmt.Errorf("%q is not dns+name:port", s)
	case err != nil:
		return Address{}, err
	case a.Host == "":
		return Address{}, fmt.Errorf("%w: the host is missing", notAddress(s))
	case a.Port == 0:
		return Address{}, fmt.Errorf("%w: no member has port 0", notAddress(s))
	default:
		return a, nil
	}
}

// SplitSeeds returns the seeds in a text, for [ParseSeed]. Lines and commas separate them, and a
// comment may end a line. Blanks separate them only if each has a dot or a colon, so that a
// sentence does not become a list of hosts. A line with a number among its parts is not split,
// because the number may be meant as a port.
func SplitSeeds(text string) (seeds []string) {
	for _, line := range Lines(text) {
		seeds = append(seeds, seedsInLine(line)...)
	}
	return seeds
}

func seedsInLine(line string) (seeds []string) {
	line, _, _ = strings.Cut(line, "#")
	line = Bare(line)
	isPlainWord := func(word string) bool { return !strings.ContainsAny(strings.Trim(word, ".:"), ".:") && !isIP(word) }
	for part := range strings.SplitSeq(line, ",") {
		switch words := Words(part); {
		case isNumber(Bare(part)):
			return []string{line}
		case slices.ContainsFunc(words, isPlainWord):
			seeds = append(seeds, Trim(part))
		default:
			seeds = append(seeds, words...)
		}
	}
	return seeds
}

// maxNamed is how many wrong seeds an error names.
const maxNamed = 3

// A SeedList collects seeds, and the reasons why others are wrong.
type SeedList struct {
	Seeds []string // as "host:port"

	named []string // the first reasons
	wrong int
}

// Add adds a seed. If it is wrong, place is put before the reason.
func (l *SeedList) Add(place, seed string) {
	a, err := ParseSeed(seed)
	if err == nil {
		l.Seeds = append(l.Seeds, a.String())
	} else if l.wrong++; l.wrong <= maxNamed {
		l.named = append(l.named, place+err.Error())
	}
}

// Err returns an error that names the first wrong seeds and counts the others, or nil.
func (l *SeedList) Err() error {
	switch named := strings.Join(l.named, "; "); {
	case l.wrong == 0:
		return nil
	case l.wrong > maxNamed:
		return fmt.Errorf("%s; and %d more", named, l.wrong-maxNamed)
	default:
		return errors.New(named)
	}
}

// Seeds reads a file or an output with seeds in each line, see [SplitSeeds]. It returns the good
// ones as "host:port", also with an error, which names wrong lines.
func Seeds(b []byte) ([]string, error) {
	text, err := Text(b)
	if err != nil {
		return nil, err
	}
	var l SeedList
	for number, line := range Lines(string(text)) {
		for _, seed := range seedsInLine(line) {
			l.Add(fmt.Sprintf("line %d: ", number), seed)
		}
	}
	return l.Seeds, l.Err()
}
