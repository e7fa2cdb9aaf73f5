package main

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/explain"
)

// surveyQuestion is followed by addresses, with spaces between them. Agents answer with a surveyAnswer.
const surveyQuestion = "\x00selkie survey "

const (
	maxSurveyed = 24
	surveyPing  = 1500 * time.Millisecond // a ping is repeated once
	surveyTime  = 4 * time.Second
)

type surveyAnswer struct {
	Clock  time.Time     `json:"clock"` // when the question arrived
	Took   time.Duration `json:"took"`
	RTTs   []float64     `json:"rtts"`
	Active int           `json:"active"`
	Digest uint32        `json:"digest"`
}

// answerSurvey pings the members that a question names.
func answerSurvey(ctx context.Context, node *selkie.Node, addrs string) ([]byte, error) {
	targets := strings.SplitN(addrs, " ", maxSurveyed+1)
	if len(targets) > maxSurveyed {
		return nil, fmt.Errorf("a survey has at most %d members", maxSurveyed)
	}
	a := surveyAnswer{Clock: time.Now(), RTTs: make([]float64, len(targets))}
	var pings sync.WaitGroup
	for i, at := range targets {
		pings.Go(func() { a.RTTs[i] = roundTrip(ctx, node, at) })
	}
	digest := fnv.New32a()
	for m := range node.Members() {
		if m.State.Active() {
			a.Active++
			fmt.Fprintln(digest, m.Addr())
		}
	}
	pings.Wait()
	a.Digest, a.Took = digest.Sum32(), time.Since(a.Clock)
	return json.Marshal(a)
}

func memberAt(node *selkie.Node, addr string) (selkie.Member, bool) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return selkie.Member{}, false
	}
	return node.Member(at)
}

// roundTrip returns the seconds that a ping of a member takes, or -1.
func roundTrip(ctx context.Context, node *selkie.Node, addr string) float64 {
	m, ok := memberAt(node, addr)
	if !ok {
		return -1
	}
	if m.Self {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, surveyPing)
	defer cancel()
	rtt, err := node.Ping(ctx, m.ID)
	if err != nil {
		return -1
	}
	return rtt.Seconds()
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
	m, ok := memberAt(s.node, row.Addr)
	if !ok {
		return
	}
	began := time.Now()
	text, err := s.node.Request(ctx, m.ID, []byte(surveyQuestion+strings.Join(addrs, " ")))
	var a surveyAnswer
	if err != nil || json.Unmarshal(text, &a) != nil || len(a.RTTs) != len(addrs) {
		return
	}
	oneWay := max(0, time.Since(began)-max(0, a.Took)) / 2
	row.RTTs, row.Active, row.Digest = a.RTTs, a.Active, a.Digest
	row.Clock = explain.Offset(a.Clock.Sub(began.Add(oneWay)), oneWay)
}
