// Package inspect has the requests that every node answers itself: for its version, for the members
// that it reaches, and for whom it admits. They are plain requests with a reserved payload.
package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/swim"
)

const (
	// VersionQuestion is answered with a [Version].
	VersionQuestion = "\x00selkie version"
	// SurveyQuestion asks a node to ping members, and is answered with a [Survey]. Their addresses
	// follow, with spaces between them. Without any it pings all members, unless that would take a
	// handshake with each.
	SurveyQuestion = "\x00selkie survey "
	// SampleQuestion is like a SurveyQuestion without addresses, but only the member that asks pings
	// all others. The rest ping about 20 each.
	SampleQuestion = SurveyQuestion + "sample"
	// MaxSurveyed is the most addresses in a question.
	MaxSurveyed = 24

	pingTime    = 3 * time.Second // for one ping, which is repeated every second
	pingsAtOnce = 64
	maxTried    = 6
	// maxHandshakes replaces maxTried where connections are scarce, and then also limits the pings
	// to active members.
	maxHandshakes = 3
)

// A Version is the answer to [VersionQuestion], in JSON.
type Version struct {
	Version string `json:"selkie_version"`
}

// A Survey is the answer to [SurveyQuestion], in JSON.
type Survey struct {
	Clock  time.Time        `json:"clock"` // when the question arrived
	Took   time.Duration    `json:"took"`
	RTTs   map[string]int64 `json:"rtts"` // by address, in microseconds; -1 without an ack
	Active int              `json:"active"`
	Digest uint32           `json:"digest"` // of the active addresses

	// Paths has the results with up to 6 of the active members. It is nil if the question names
	// members.
	Paths map[string]Paths `json:"paths"`
	// Problems has only the kinds: the texts name files and commands.
	Problems []string `json:"problems"`
}

// Paths has what fails on the way to a member, beside small datagrams.
type Paths struct {
	Stream string `json:"stream,omitempty"` // why no stream got to the member
	Large  int    `json:"large,omitempty"`  // the size of a full datagram, if that was not answered

	IsStreamUntried bool `json:"stream_untried,omitempty"` // the transport has no streams
}

// ParseSurvey reads an answer. It is not ok if the answer is no survey.
func ParseSurvey(text []byte) (s Survey, ok bool) {
	err := json.Unmarshal(text, &s)
	return s, err == nil && s.RTTs != nil
}

// IsQuestion reports whether the payload of a request is one of the questions.
func IsQuestion(payload []byte) bool {
	return string(payload) == VersionQuestion || bytes.HasPrefix(payload, []byte(SurveyQuestion)) || bytes.HasPrefix(payload, []byte(AccessQuestion))
}

// A Node is what the answers are about.
type Node struct {
	Version  string
	Self     swim.ID
	Members  []swim.Member[swim.ID] // sorted by address, with the node itself
	Ping     func(context.Context, swim.ID) (time.Duration, error)
	Try      func(swim.ID) Paths
	Problems []string
	Access   func(chain []byte) (Access, error)
	Zones    map[swim.ID]string // It has the members with the tag zone.
	IsAsker  bool               // The node has sent the question itself.

	// SavesConnections says that the cluster is too large for every member to connect to all
	// others.
	SavesConnections bool
}

// Answer answers a payload for which [IsQuestion] holds. A survey leaves out members that have
// left.
func (n Node) Answer(ctx context.Context, question []byte) ([]byte, error) {
	if chain, isAccess := bytes.CutPrefix(question, []byte(AccessQuestion)); isAccess {
		return n.answerAccess(chain)
	}
	addrs, isSurvey := strings.CutPrefix(string(question), SurveyQuestion)
	if !isSurvey {
		return json.Marshal(Version{n.Version})
	}
	isSample := string(question) == SampleQuestion
	if isSample {
		addrs = ""
	}
	named := strings.SplitN(addrs, " ", MaxSurveyed+1)
	if len(named) > MaxSurveyed {
		return nil, fmt.Errorf("a survey names at most %d members", MaxSurveyed)
	}
	s, digest := Survey{Clock: time.Now(), Problems: n.Problems}, fnv.New32a()
	var chosen []swim.Member[swim.ID]
	for _, m := range n.Members {
		at := m.ID.Addr().AddrPort().String()
		if m.Active() {
			s.Active++
			fmt.Fprintln(digest, at)
		}
		if m.ID != n.Self && m.State != swim.Left && (addrs == "" || slices.Contains(named, at)) {
			chosen = append(chosen, m)
		}
	}
	ring := n.startingAfterSelf(chosen)
	pinged, tried := targets(ring, n.SavesConnections && addrs == "")
	if isSample && !n.IsAsker && !n.SavesConnections {
		pinged = n.sample(ring)
	}
	if s.RTTs = n.pingAll(ctx, pinged); addrs == "" { // after the pings, which the streams of all would delay
		s.Paths = n.tryAll(tried)
	}
	if err := ctx.Err(); err != nil { // trials that were cut short say nothing
		return nil, err
	}
	s.Digest, s.Took = digest.Sum32(), time.Since(s.Clock)
	return json.Marshal(s)
}

// startingAfterSelf rotates sorted members, so that they begin with the one after our address.
func (n Node) startingAfterSelf(members []swim.Member[swim.ID]) []swim.Member[swim.ID] {
	first, _ := slices.BinarySearchFunc(members, n.Self.Addr(), func(m swim.Member[swim.ID], at swim.Addr) int { return m.ID.Addr().Compare(at) })
	return slices.Concat(members[first:], members[:first])
}

// targets returns the members to ping, and those whose other paths are tried. The latter are the
// active ones that follow our address, so in a cluster of any size each is tried equally often. If
// isSparse, the pings end with them.
func targets(ring []swim.Member[swim.ID], isSparse bool) (pinged, tried []swim.ID) {
	for _, m := range ring {
		if isSparse && len(tried) == maxHandshakes {
			break
		}
		if pinged = append(pinged, m.ID); m.Active() && len(tried) < maxTried {
			tried = append(tried, m.ID)
		}
	}
	return pinged, tried
}

// tryAll returns what fails on the way to each of some members.
func (n Node) tryAll(ids []swim.ID) map[string]Paths {
	results := make([]Paths, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() { results[i] = n.Try(id) })
	}
	all.Wait()
	paths := make(map[string]Paths)
	for i, id := range ids {
		paths[id.Addr().AddrPort().String()] = results[i]
	}
	return paths
}

// pingAll returns the round trips to some members, as a Survey has them.
func (n Node) pingAll(ctx context.Context, ids []swim.ID) map[string]int64 {
	rtts := make(map[string]int64)
	var mu sync.Mutex
	var pings sync.WaitGroup
	running := make(chan struct{}, pingsAtOnce)
	for _, id := range ids {
		running <- struct{}{}
		pings.Go(func() {
			defer func() { <-running }()
			rtt := n.ping(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			rtts[id.Addr().AddrPort().String()] = rtt.Microseconds()
		})
	}
	pings.Wait()
	return rtts
}

// ping returns the round trip to a member, or a negative one. It pings more often after the first
// second, so that loss does not look like a firewall.
func (n Node) ping(ctx context.Context, id swim.ID) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	const callers = 4
	rtts := make(chan time.Duration, callers)
	var all sync.WaitGroup
	call := func() {
		if rtt, err := n.Ping(ctx, id); err == nil {
			rtts <- rtt
			cancel()
		}
	}
	all.Go(call)
	for i, wait := 1, time.Second+time.Second/callers; i < callers && ctx.Err() == nil; i, wait = i+1, time.Second/callers {
		select {
		case <-time.After(wait):
			all.Go(call)
		case <-ctx.Done():
		}
	}
	if all.Wait(); len(rtts) == 0 {
		return -time.Microsecond
	}
	return <-rtts
}
