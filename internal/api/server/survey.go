package server

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/inspect"
)

// surveyTime is the timeout of the web UI's connectivity test, in which members ping each other.
const surveyTime = 5 * time.Second

// postSurvey makes some members ping each other.
func (s *Server) postSurvey(w http.ResponseWriter, r *http.Request) {
	if !s.surveying.TryLock() {
		Refuse(w, http.StatusTooManyRequests, "another survey is running")
		return
	}
	defer s.surveying.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), surveyTime)
	defer cancel()
	rows, addrs := []explain.Row{}, []string{}
	for _, m := range s.fullScene(quoterFor(r)).Sample(inspect.MaxSurveyed) {
		rows, addrs = append(rows, explain.Row{Name: m.Name, Addr: m.Addr}), append(addrs, m.Addr)
	}
	var all sync.WaitGroup
	for i := range rows {
		all.Go(func() { s.fillRow(ctx, &rows[i], addrs) })
	}
	all.Wait()
	Answer(w, explain.Compare(rows))
}

// fillRow asks the member of a row. The row is unchanged without a valid answer.
func (s *Server) fillRow(ctx context.Context, row *explain.Row, addrs []string) {
	m, err := memberAt(s.node, row.Addr)
	if err != nil {
		return
	}
	began := time.Now()
	text, err := s.node.Request(ctx, m.ID, []byte(inspect.SurveyQuestion+strings.Join(addrs, " ")))
	a, ok := inspect.ParseSurvey(text)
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
