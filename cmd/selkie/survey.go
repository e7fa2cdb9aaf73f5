package main

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/explain"
)

// surveyQuestion asks an agent to ping members, and to answer with a surveyAnswer. Their addresses
// follow, with spaces between them. Without any it pings all members. The page and
// 'selkie reachability' send it.
const surveyQuestion = "\x00selkie survey "

const (
	maxSurveyed  = 24              // addresses in a question
	surveyPing   = 3 * time.Second // for one ping, which is repeated every second
	surveyAtOnce = 64              // concurrent pings
	surveyTime   = 5 * time.Second // for a survey of the page
)

type surveyAnswer struct {
	Clock  time.Time        `json:"clock"` // when the question arrived
	Took   time.Duration    `json:"took"`
	RTTs   map[string]int64 `json:"rtts"` // by address, in microseconds; -1 without an ack
	Active int              `json:"active"`
	Digest uint32           `json:"digest"` // of the active addresses
}

// answerSurvey pings the members that a question names, except those that have left.
func answerSurvey(ctx context.Context, node *selkie.Node, addrs string) ([]byte, error) {
	named := strings.SplitN(addrs, " ", maxSurveyed+1)
	if len(named) > maxSurveyed {
		return nil, fmt.Errorf("a survey names at most %d members", maxSurveyed)
	}
	a, digest := surveyAnswer{Clock: time.Now()}, fnv.New32a()
	var targets []selkie.Member
	for m := range node.Members() {
		if m.State.Active() {
			a.Active++
			fmt.Fprintln(digest, m.Addr())
		}
		if !m.Self && m.State != selkie.Left && (addrs == "" || slices.Contains(named, m.Addr().String())) {
			targets = append(targets, m)
		}
	}
	a.RTTs = pingAll(ctx, node, targets)
	a.Digest, a.Took = digest.Sum32(), time.Since(a.Clock)
	return json.Marshal(a)
}

// pingAll returns the round trips to some members, as a surveyAnswer has them.
func pingAll(ctx context.Context, node *selkie.Node, members []selkie.Member) map[string]int64 {
	rtts := make(map[string]int64)
	var mu sync.Mutex
	var pings sync.WaitGroup
	running := make(chan struct{}, surveyAtOnce)
	for _, m := range members {
		running <- struct{}{}
		pings.Go(func() {
			defer func() { <-running }()
			ctx, cancel := context.WithTimeout(ctx, surveyPing)
			defer cancel()
			rtt, err := node.Ping(ctx, m.ID)
			if err != nil {
				rtt = -time.Microsecond
			}
			mu.Lock()
			defer mu.Unlock()
			rtts[m.Addr().String()] = rtt.Microseconds()
		})
	}
	pings.Wait()
	return rtts
}

// parseSurvey reads an answer. It is not ok if another program than an agent sent it.
func parseSurvey(text []byte) (a surveyAnswer, ok bool) {
	err := json.Unmarshal(text, &a)
	return a, err == nil && a.RTTs != nil
}

// postSurvey makes some members ping each other.
func (s *server) postSurvey(w http.ResponseWriter, r *http.Request) {
	if !s.surveying.TryLock() {
		refuse(w, http.StatusTooManyRequests, "another survey is running")
		return
	}
	defer s.surveying.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), surveyTime)
	defer cancel()
	rows, addrs := []explain.Row{}, []string{}
	for _, m := range s.scene().Sample(maxSurveyed) {
		rows, addrs = append(rows, explain.Row{Name: m.Name, Addr: m.Addr}), append(addrs, m.Addr)
	}
	var all sync.WaitGroup
	for i := range rows {
		all.Go(func() { s.fillRow(ctx, &rows[i], addrs) })
	}
	all.Wait()
	answer(w, explain.Compare(rows))
}

// fillRow asks the member of a row. The row is unchanged without a valid answer.
func (s *server) fillRow(ctx context.Context, row *explain.Row, addrs []string) {
	m, err := memberAt(s.node, row.Addr)
	if err != nil {
		return
	}
	began := time.Now()
	text, err := s.node.Request(ctx, m.ID, []byte(surveyQuestion+strings.Join(addrs, " ")))
	a, ok := parseSurvey(text)
	if err != nil || !ok {
		return
	}
	oneWay := max(0, time.Since(began)-max(0, a.Took)) / 2
	a.RTTs[row.Addr] = 0
	for _, at := range addrs {
		seconds := -1.0
		if rtt, known := a.RTTs[at]; known && rtt >= 0 {
			seconds = float64(rtt) / 1e6
		}
		row.RTTs = append(row.RTTs, seconds)
	}
	row.Active, row.Digest = a.Active, a.Digest
	row.Clock = explain.Offset(a.Clock.Sub(began.Add(oneWay)), oneWay)
}
