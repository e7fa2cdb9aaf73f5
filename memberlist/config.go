package memberlist

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// The versions of the protocol that a member can speak. Members speak version 2 by default, and use
// later features with those that understand them.
const (
	ProtocolVersionMin         uint8 = 1
	ProtocolVersion2Compatible       = 2
	ProtocolVersionMax               = 5
)

// The first protocol version of each feature.
const (
	versionPorts      = 2
	versionStreamPing = 3
	versionNack       = 4
	versionChecksum   = 5
)

// MetaMaxSize is the largest size of a member's metadata, in bytes.
const MetaMaxSize = 512

// A Config holds the settings of a member. Begin with [DefaultLANConfig] or another preset: zero does
// not mean the default.
type Config struct {
	Name      string    // unique in the cluster
	Transport Transport // if nil, a [NetTransport] at BindAddr and BindPort

	Label                 string // prefix of all traffic; traffic with another label is refused
	SkipInboundLabelCheck bool   // accept any label or none, as Grafana's fork does; decryption still uses Label

	BindAddr      string
	BindPort      int    // for UDP and TCP; if 0, Create chooses one and writes it here
	AdvertiseAddr string // where others reach this member, if not at BindAddr
	AdvertisePort int

	ProtocolVersion uint8         // that this member speaks
	TCPTimeout      time.Duration // to open a stream, and again to use it

	IndirectChecks          int // members that are asked for an indirect ping; at most 16 are used
	RetransmitMult          int // an update is sent about RetransmitMult·ceil(log10(n+1)) times
	SuspicionMult           int // the suspicion timeout is SuspicionMult·max(1, log10 n) probe intervals
	SuspicionMaxTimeoutMult int // multiplies the timeout of an unconfirmed suspicion

	PushPullInterval time.Duration // between exchanges of all state, longer above 32 members; 0 for none
	PushPullNodes    int           // partners in each of them; less than 1 means 1
	ProbeInterval    time.Duration // between probes; 0 for one a day
	ProbeTimeout     time.Duration // the longest wait for an ack before others are asked

	DisableTcpPings        bool                       // do not ping silent members over a stream
	DisableTcpPingsForNode func(nodeName string) bool // the same for single members

	AwarenessMaxMultiplier int // largest factor by which the health score scales the probe interval

	GossipInterval      time.Duration // between rounds of gossip; 0 for gossip at the pace of probes
	GossipNodes         int           // receivers in each round
	GossipToTheDeadTime time.Duration // how long a dead or left member needs a higher incarnation to return

	GossipVerifyIncoming bool // with keys, refuse what is not encrypted
	GossipVerifyOutgoing bool // with keys, encrypt

	EnableCompression    bool
	CompressionAlgorithm CompressionAlgorithm // of what is sent; "" means LZW. All are read

	SecretKey []byte // 16, 24 or 32 bytes; Create makes it the primary key of Keyring
	Keyring   *Keyring

	Delegate                Delegate
	DelegateProtocolVersion uint8 // of the program's own messages; all members must understand it
	DelegateProtocolMin     uint8
	DelegateProtocolMax     uint8
	Events                  EventDelegate
	Conflict                ConflictDelegate
	Merge                   MergeDelegate
	Ping                    PingDelegate
	Alive                   AliveDelegate
	NodeSelection           NodeSelectionDelegate

	DNSConfigPath string // a resolv.conf whose first server Join asks first

	LogOutput io.Writer   // standard error if both are nil
	Logger    *log.Logger // instead of LogOutput

	HandoffQueueDepth int // messages that may wait for a delegate; more are dropped
	UDPBufferSize     int // largest size of a datagram with gossip, in bytes

	// DeadNodeReclaimTime is how long a member must be dead before another address may take its name. If
	// zero, it may at once.
	DeadNodeReclaimTime time.Duration
	RequireNodeNames    bool        // refuse to send to an address without a name
	CIDRsAllowed        []net.IPNet // where members may be; anywhere if empty

	// DisableHealing keeps this member from looking for dead members and joining them again, and from being found
	// that way while it is alone. A partition then needs a Join to end. hashicorp/memberlist has no such field.
	DisableHealing bool

	MetricLabels       []metricLabel // of all metrics: Label of hashicorp/go-metrics, or of armon's with the tag armonmetrics
	QueueCheckInterval time.Duration // between reports of the gauges; 0 for none

	MsgpackUseNewTimeFormat bool // has no effect: no message holds a time
}

const systemDNSConfig = "/etc/resolv.conf"

// DefaultLANConfig returns the settings for one data centre. The name is that of the host.
func DefaultLANConfig() *Config {
	host, _ := os.Hostname()
	return &Config{
		Name: host, BindAddr: "0.0.0.0", BindPort: 7946, AdvertisePort: 7946,
		ProtocolVersion: ProtocolVersion2Compatible, DNSConfigPath: systemDNSConfig,
		TCPTimeout: 10 * time.Second, PushPullInterval: 30 * time.Second, PushPullNodes: 1,
		ProbeInterval: time.Second, ProbeTimeout: 500 * time.Millisecond, IndirectChecks: 3,
		SuspicionMult: 4, SuspicionMaxTimeoutMult: 6, AwarenessMaxMultiplier: 8,
		GossipInterval: 200 * time.Millisecond, GossipNodes: 3, GossipToTheDeadTime: 30 * time.Second, RetransmitMult: 4,
		GossipVerifyIncoming: true, GossipVerifyOutgoing: true,
		EnableCompression: true, CompressionAlgorithm: CompressionAlgorithmLZW,
		HandoffQueueDepth: 1024, UDPBufferSize: 1400, QueueCheckInterval: 30 * time.Second,
	}
}

// DefaultWANConfig returns the settings for members across the world.
func DefaultWANConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout, c.PushPullInterval = 30*time.Second, time.Minute
	c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 5*time.Second, 3*time.Second, 6
	c.GossipInterval, c.GossipNodes, c.GossipToTheDeadTime = 500*time.Millisecond, 4, time.Minute
	return c
}

// DefaultLocalConfig returns the settings for members on one machine.
func DefaultLocalConfig() *Config {
	c := DefaultLANConfig()
	c.TCPTimeout, c.PushPullInterval = time.Second, 15*time.Second
	c.ProbeTimeout, c.IndirectChecks, c.SuspicionMult = 200*time.Millisecond, 1, 3
	c.GossipInterval, c.RetransmitMult, c.GossipToTheDeadTime = 100*time.Millisecond, 2, 15*time.Second
	return c
}

// BuildVsnArray returns the lowest, highest and current version of the protocol, and then of the delegate.
func (c *Config) BuildVsnArray() []uint8 {
	return []uint8{ProtocolVersionMin, ProtocolVersionMax, c.ProtocolVersion, c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion}
}

// EncryptionEnabled reports whether Keyring has a key.
func (c *Config) EncryptionEnabled() bool { return len(c.Keyring.currentCiphers()) > 0 }

// IPMustBeChecked reports whether CIDRsAllowed has any network.
func (c *Config) IPMustBeChecked() bool { return len(c.CIDRsAllowed) > 0 }

// IPAllowed returns an error if CIDRsAllowed excludes an address.
func (c *Config) IPAllowed(ip net.IP) error {
	if c.IPMustBeChecked() && !slices.ContainsFunc(c.CIDRsAllowed, func(n net.IPNet) bool { return n.Contains(ip) }) {
		return fmt.Errorf("%v is not allowed", ip)
	}
	return nil
}

// ParseCIDRs returns the networks that are valid, and an error for the others.
func ParseCIDRs(texts []string) ([]net.IPNet, error) {
	networks := []net.IPNet{}
	var errs []error
	for _, text := range texts {
		if _, n, err := net.ParseCIDR(strings.TrimSpace(text)); err == nil {
			networks = append(networks, *n)
		} else {
			errs = append(errs, fmt.Errorf("invalid cidr: %s", text))
		}
	}
	return networks, errors.Join(errs...)
}

// prepare validates the settings, and puts SecretKey into Keyring.
func (c *Config) prepare() error {
	switch {
	case c.ProtocolVersion < ProtocolVersionMin || c.ProtocolVersion > ProtocolVersionMax:
		return fmt.Errorf("protocol version %d is not from %d to %d", c.ProtocolVersion, ProtocolVersionMin, ProtocolVersionMax)
	case c.Logger != nil && c.LogOutput != nil:
		return errors.New("set either LogOutput or Logger, not both")
	case len(c.Label) > LabelMaxSize:
		return errLongLabel
	case !c.CompressionAlgorithm.isKnown():
		return fmt.Errorf("unknown compression algorithm %q", c.CompressionAlgorithm)
	case len(c.SecretKey) == 0:
		return nil
	case c.Keyring == nil:
		c.Keyring = new(Keyring)
	}
	return c.Keyring.addPrimary(c.SecretKey)
}

// layers returns the encoding layers of messages, with the current keys.
func (c *Config) layers() *mlwire.Layers {
	return &mlwire.Layers{
		Label: c.Label, AnyLabel: c.SkipInboundLabelCheck, Observer: layerMetrics{c},
		Compress: c.EnableCompression, Algorithm: c.CompressionAlgorithm.onWire(), OnlySmaller: true, Snappy: snappyCodec,
		Keys: c.Keyring.currentCiphers(), Padded: c.ProtocolVersion == ProtocolVersionMin,
		AcceptPlain: !c.GossipVerifyIncoming, SendPlain: !c.GossipVerifyOutgoing,
	}
}

// room returns how many bytes the messages of a datagram may take.
func (c *Config) room() int { return max(c.UDPBufferSize-c.layers().Overhead(), minRoom) }

// gossips reports whether there are rounds of gossip. Without them news rides on probes.
func (c *Config) gossips() bool { return c.GossipInterval > 0 && c.GossipNodes > 0 }

const day = 24 * time.Hour

// protocol returns the settings of the core. The original accepts any values, so they are brought into range.
func (c *Config) protocol() swim.Config {
	period := day
	if c.ProbeInterval > 0 {
		period = clamp(c.ProbeInterval, time.Millisecond, day)
	}
	factor := clamp(c.SuspicionMult, 1, 1000)
	// An original sends its nack a ProbeTimeout after it was asked. That should be within our period.
	latestRequest := period - period/20 - c.ProbeTimeout
	if latestRequest < period/4 || latestRequest > period/2 {
		latestRequest = period / 2
	}
	cfg := swim.Config{
		Period:          period,
		RoundTrip:       clamp(c.ProbeTimeout, period/10, latestRequest),
		IndirectProbes:  countOrOff(c.IndirectChecks, 16),
		Gossip:          swim.Task{Every: swim.Off},
		Announce:        swim.Task{Every: swim.Off}, // push/pull does that
		AnnounceDown:    swim.Task{Every: min(10*period, day), Num: 2},
		SuspicionFactor: factor,
		MaxSuspicion:    clamp(c.SuspicionMaxTimeoutMult, 1, 100),
		Confirmations:   countOrOff(factor-2, swim.MaxAccusers-1),
		LongestPause:    min(time.Duration(factor)*period+period*3/4, day), // with witnesses, as in a small cluster
		MaxHealth:       countOrOff(c.AwarenessMaxMultiplier-1, 64),
		Transmissions:   swim.Scale{Factor: clamp((3*c.RetransmitMult+2)/4, 1, swim.MaxTransmissions)}, // the core adds a third
		LeaveTimeout:    min(period, time.Second),
		StallLimit:      max(period/4, 100*time.Millisecond),
		DeafLimit:       swim.Off,
		SteadyProbes:    true,
		MaxPacket:       min(c.room(), len(standIn)),
		Notify:          swim.Notify{Suspect: true},
	}
	if c.DisableHealing {
		cfg.AnnounceDown.Every = swim.Off
	}
	if c.gossips() {
		cfg.Gossip = swim.Task{Every: clamp(c.GossipInterval, time.Millisecond, period), Num: min(c.GossipNodes, 64)}
		cfg.LeaveTimeout = min(4*cfg.Gossip.Every, 2*time.Second)
	}
	return cfg
}

func clamp[T int | time.Duration](value, least, most T) T { return max(least, min(value, most)) }

func countOrOff(n, most int) int {
	if n <= 0 {
		return swim.Off
	}
	return min(n, most)
}
