package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestFailedJoinSaysWhetherTheNodeKeepsTrying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		node := nodetest.Start(t, network, "10.0.0.1:1")
		for seed, want := range map[string]string{"10.0.0.1:1": "does not keep trying", "10.0.0.2:1": "keeps trying 10.0.0.2:1 "} {
			_, err := New(node, Config{}).postJoin(t.Context(), api.JoinRequest{Seeds: []string{seed}, TimeoutSeconds: 2})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("joining %s: %v, want %q", seed, err, want)
			}
		}
		time.Sleep(time.Hour)
		late := nodetest.Start(t, network, "10.0.0.2:1")
		time.Sleep(10 * time.Minute)
		nodetest.WantStates(t, late, selkie.Alive, 2)
	})
}
