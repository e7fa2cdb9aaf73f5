package nodes

import (
	"context"
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestNodeAnswersInspectionsItself(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		got := countMessages(nodes[1]) // the others never call Receive
		for r := range nodes[0].RequestAll(t.Context(), []byte(inspect.VersionQuestion), nodes[0].Members()) {
			var v inspect.Version
			assert.Must(t, r.Err)
			assert.Must(t, json.Unmarshal(r.Payload, &v))
			assert.Equal(t, "version", v.Version, selkie.Version())
		}
		assert.Must(t, nodes[2].Close())
		survey := func(addrs string) ([]byte, error) {
			return nodes[0].Request(t.Context(), nodes[1].Self().ID, []byte(inspect.SurveyQuestion+addrs))
		}
		answer, err := survey("")
		assert.Must(t, err)
		s, _ := inspect.ParseSurvey(answer)
		assert.Equal(t, "round trips", s.RTTs, map[string]int64{parttest.Addr(0): 2000, parttest.Addr(2): -1})
		_, err = survey(strings.Repeat("a ", inspect.MaxSurveyed))
		assert.Equal(t, "too many addresses are refused", err != nil, true)
		assert.WantError(t, "too many at once", atOnce(inspectionLimit+1, func() error { _, err := survey(parttest.Addr(2)); return err }), swim.ErrFull)
		synctest.Wait()
		assert.Equal(t, "received", got.Load(), 0)
	})
}

func TestInspectionsCrossACutAndTheSurveyShowsIt(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		bridge, asker, beyond := nodes[0].Self().Addr(), nodes[1], nodes[2]
		time.Sleep(20 * time.Second) // All members probe each other meanwhile.
		nodetest.Cut(network, simnet.UDP|simnet.TCP, func(from, to netip.AddrPort) bool {
			return from != bridge && to != bridge
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()

		answer, err := asker.Request(ctx, beyond.Self().ID, []byte(inspect.VersionQuestion))
		assert.Must(t, err)
		var v inspect.Version
		assert.Must(t, json.Unmarshal(answer, &v))
		assert.Equal(t, "version", v.Version, selkie.Version())

		answer, err = asker.Request(ctx, beyond.Self().ID, []byte(inspect.SurveyQuestion))
		assert.Must(t, err)
		s, _ := inspect.ParseSurvey(answer)
		assert.Equal(t, "the bridge answers a ping", s.RTTs[bridge.String()] > 0, true)
		assert.Equal(t, "the round trip across the cut", s.RTTs[asker.Self().Addr().String()], -1)
	})
}

func TestSurveyOfANodeWithoutStreamsDoesNotSayThatTheyWork(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		answer, err := nodes[0].Request(t.Context(), nodes[1].Self().ID, []byte(inspect.SurveyQuestion))
		assert.Must(t, err)
		s, _ := inspect.ParseSurvey(answer)
		assert.Equal(t, "paths", s.Paths, map[string]inspect.Paths{parttest.Addr(0): {IsStreamUntried: true}})
	}, withoutStreams)
}
