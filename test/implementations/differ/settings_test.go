package differ

import (
	"fmt"
	"reflect"
	"time"

	ours "github.com/selkie-go/selkie/memberlist"
)

const ms = time.Millisecond

// A setting is a value for a field that the Config of both libraries has.
type setting struct {
	field string
	value any
}

func (s setting) String() string { return fmt.Sprint(s.field, "=", s.value) }

// configure writes settings into the Config of either library.
func configure[C any](config *C, settings []setting) *C {
	for _, s := range settings {
		field := reflect.ValueOf(config).Elem().FieldByName(s.field)
		field.Set(reflect.ValueOf(s.value).Convert(field.Type()))
	}
	return config
}

var dskit = []setting{{"ProbeInterval", 5 * time.Second}, {"ProbeTimeout", 2 * time.Second}, {"DisableTcpPings", true}, {"UDPBufferSize", 10 << 20}}

// presets are what programs change in DefaultLANConfig.
var presets = [][]setting{
	{}, // Serf, and Consul's gossip_lan
	{},
	{ // Consul's gossip_wan
		{"TCPTimeout", 30 * time.Second}, {"PushPullInterval", time.Minute}, {"GossipToTheDeadTime", time.Minute},
		{"ProbeInterval", 5 * time.Second}, {"ProbeTimeout", 3 * time.Second}, {"SuspicionMult", 6},
		{"GossipInterval", 500 * ms}, {"GossipNodes", 4}, {"DeadNodeReclaimTime", 30 * time.Second},
	},
	{ // DefaultLocalConfig
		{"TCPTimeout", time.Second}, {"PushPullInterval", 15 * time.Second}, {"GossipToTheDeadTime", 15 * time.Second},
		{"ProbeTimeout", 200 * ms}, {"IndirectChecks", 1}, {"SuspicionMult", 3}, {"GossipInterval", 100 * ms}, {"RetransmitMult", 2},
	},
	dskit,
	{ // the tests of Serf
		{"ProbeInterval", 50 * ms}, {"ProbeTimeout", 25 * ms}, {"GossipInterval", 5 * ms}, {"SuspicionMult", 1}, {"TCPTimeout", 100 * ms},
	},
}

// oddities are the values that a plan may put on top of a preset.
var oddities = []struct {
	field  string
	values []any
}{
	{"ProbeInterval", []any{time.Duration(0), 200 * ms, 3 * time.Second}},
	{"ProbeTimeout", []any{time.Duration(0), 20 * ms, 900 * ms, 6 * time.Second}},
	{"IndirectChecks", []any{0, 1, 50}},
	{"SuspicionMult", []any{0, 1, 2, 10}},
	{"SuspicionMaxTimeoutMult", []any{0, 1, 30}},
	{"AwarenessMaxMultiplier", []any{0, 1, 100}},
	{"RetransmitMult", []any{0, 1, 20}},
	{"GossipInterval", []any{time.Duration(0), 50 * ms, 3 * time.Second}},
	{"GossipNodes", []any{0, 1, 100}},
	{"GossipToTheDeadTime", []any{time.Duration(0), time.Hour}},
	{"DeadNodeReclaimTime", []any{ms, time.Hour}},
	{"PushPullInterval", []any{time.Duration(0), 2 * time.Second, time.Hour}},
	{"TCPTimeout", []any{200 * ms, time.Minute}},
	{"DisableTcpPings", []any{true}},
	{"HandoffQueueDepth", []any{0, 8, 100_000}},
	{"UDPBufferSize", []any{256, 65_000}},
	{"ProtocolVersion", []any{1, 3, 5}},
	{"EnableCompression", []any{true}},
	{"SecretKey", []any{"0123456789abcdef"}},
	{"Label", []any{"blue"}},
}

// A pace has the intervals by which a plan measures time. Neither is 0.
type pace struct{ probe, gossip time.Duration }

func paceOf(c *ours.Config) pace {
	p := pace{c.ProbeInterval, c.GossipInterval}
	if p.probe == 0 {
		p.probe = min(time.Second, 10*max(c.GossipInterval, 10*ms))
	}
	if p.gossip == 0 || c.GossipNodes == 0 {
		p.gossip = p.probe // news rides on probes
	}
	return p
}
