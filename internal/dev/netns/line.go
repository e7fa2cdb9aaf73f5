package netns

import (
	"bufio"
	"encoding/json"
	"iter"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
)

// A Line is what a member process prints, as JSON: an event, or the answer to [ReportCommand].
type Line struct {
	Time    time.Time
	Kind    string   `json:",omitzero"` // the name of a [selkie.EventKind]
	Member  Member   `json:",omitzero"`
	Cause   string   `json:",omitzero"`
	Members []Member `json:",omitzero"` // the members of a snapshot
	Report  *Report  `json:",omitzero"`
}

// A Member is what a process knows about a member of its cluster.
type Member struct {
	Addr        netip.AddrPort
	Generation  uint64
	Incarnation uint64
	State       string
	Name        string
	Self        bool
	Gone        bool
}

// Active reports whether the member is alive or suspected.
func (m Member) Active() bool { return m.State == "alive" || m.State == "suspect" }

// A Report is the state of a process at one moment. A program fills in the fields that its tests
// read.
type Report struct {
	Members    []Member
	Stats      selkie.Stats `json:",omitzero"`
	Problems   []string     `json:",omitzero"`
	IsReady    bool         `json:",omitzero"`
	Answered   int          // requests of the process
	Failed     int
	Goroutines int
	Memory     int // bytes of heap and stacks

	// IdleStreams counts the open streams of rule 11.1, incoming and outgoing.
	IdleStreams int
}

// LineOf converts an event to a line.
func LineOf(e selkie.Event) Line {
	line := Line{Time: e.Time, Kind: e.Kind.String(), Member: MemberOf(e.Member)}
	if e.Member.Cause != nil {
		line.Cause = e.Member.Cause.String()
	}
	for _, m := range e.Members {
		line.Members = append(line.Members, MemberOf(m))
	}
	return line
}

// MemberOf converts a member to its form in a line.
func MemberOf(m selkie.Member) Member {
	return Member{
		Addr:        m.Addr(),
		Generation:  m.ID.Generation(),
		Incarnation: m.Incarnation,
		State:       m.State.String(),
		Name:        m.Name(),
		Self:        m.Self,
		Gone:        m.Gone(),
	}
}

var stdoutMu sync.Mutex

// Print sends a line from a member process to its test. It is safe for concurrent use, and exits
// the process if the test no longer reads.
func Print(line Line) {
	stdoutMu.Lock()
	err := json.NewEncoder(os.Stdout).Encode(line)
	stdoutMu.Unlock()
	if err != nil {
		os.Exit(1)
	}
}

// ReportCommand asks a member process to print a line with a [Report].
const ReportCommand = "report"

// Commands returns the commands that a member process receives from its test, each with its
// argument. The sequence ends with the standard input.
func Commands() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			command, argument, _ := strings.Cut(input.Text(), " ")
			if !yield(command, argument) {
				return
			}
		}
	}
}
