package server

import (
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func running(p *pool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.running
}

func TestStreamsTakeNoRoomFromOtherRequests(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		routes := []string{"events", "maps/m?WATCH", "maps/a%2Fb?key=k&watch=Batches", "services/web?%77atch=+yes"}
		s := New(n, Config{MaxRequests: 1, MaxStreams: 240})
		for i := range 240 {
			follow(t, s, routes[i%len(routes)])
		}
		wantAnswers(t, s, [][2]string{
			{"GET events", "503 no more than 240"},
			{"GET leases?watch=true", "503 no more than 240"},
			{"GET maps/m?watch=false", "200 []"},
			{"GET members?watch=true", "200 [{"},
		})
	})
}
