package server

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestBatchIsAppliedInOrderOrRefusedAsAWhole(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		const start = `POST maps/m/batch {"entries":[{"key":"a","value_text":"1"}`
		wantAnswers(t, New(n, Config{}), [][2]string{
			{start + `,{"value":""}]}`, `400 entries[1]: key is missing","applied":0}`},
			{start + `,null]}`, "400 entries[1]: an entry must be a JSON object"},
			{start + `,{"key":"\ud800"}]}`, "400 entries[1]: key is not UTF-8"},
			{start + `,{"key":"b","value":"","ttl":1}]}`, "400 entries[1]: ttl is not supported"},
			{start + `,{"key":"b","sync":true}]}`, "400 entries[1]: sync and timeout_seconds belong"},
			{start + `,{"key":"` + strings.Repeat("k", 256) + `"}]}`, "413 entries[1]: the key has 256 bytes"},
			{start + `,{"key":"b","value_text":"` + strings.Repeat("v", 65537) + `"}]}`, "413 entries[1]: the value has 65537"},
			{start + strings.Repeat(`,{"key":"b"}`, api.MaxBatchEntries) + `]}`, "400 more than 1000"},
			{start + strings.Repeat("\n", api.MaxBatchBytes) + `]}`, `413 "applied":0`},
			{start + `],"atomic":true}`, "400 atomic"},
			{start + `],"timeout_seconds":-1}`, "400 timeout_seconds"},
			{`POST maps/m/batch {}`, "400 entries is missing"},
			{`POST maps/m/n/batch {}`, "400 the path goes on"},
			{`POST maps/%2F/batch {}`, "400 cannot carry"},
			{`GET maps/m/batch`, "400 the path goes on"},
			{`POST maps/m/batch {"entries":[]}`, `200 {"applied":0}`},
			{"GET maps", "200 []"},
			{start + `,{"key":"b"},{"key":"a","deleted":true}],"sync":true}`, `200 {"applied":3,"synced":true}`},
			{"GET maps/m", `200 [{"key":"b","value_text":""}]`},
			{`POST maps/batch {"key":"a"}`, "200 {}"},
		})
		wantAnswers(t, New(n, Config{ReadOnly: true}), [][2]string{{start + "]}", "403 read-only"}})
	}, func(c *selkie.Config) { c.DataDir = t.TempDir() })
}

func TestBatchLeavesTheEndOfTheBurstToSingleWrites(t *testing.T) {
	for size, want := range map[int]struct {
		answer string
		keys   int
	}{
		100: {`429 "applied":2}`, 2}, // The other member lacks too much for the batch to exceed the rate.
		0:   {`200 {"applied":3}`, 3},
	} {
		nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
			n := nodes[0]
			write := func(count int) {
				for range count {
					assert.Must(t, n.Map("other").Set("k", make([]byte, size)))
				}
			}
			write(replica.MaxBurst - 1002)
			wantAnswers(t, New(n, Config{}), [][2]string{
				{`POST maps/m/batch {"entries":[{"key":"a"},{"key":"b"},{"key":"c"}]}`, want.answer},
			})
			assert.Equal(t, "the keys", n.Maps()["m"], want.keys)
			write(1000)
		})
	}
}
