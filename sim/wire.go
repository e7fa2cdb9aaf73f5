package sim

import (
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
)

// A Wire is a packet format. All nodes of a world use the same one.
type Wire string

const (
	// WirePlain is the format of [swim.Plain].
	WirePlain Wire = ""
	// WireFoca is the format of the Rust library foca. Nodes with odd numbers have the
	// settings that foca has, see [focaConfig].
	WireFoca Wire = "foca"
	// WireSealed is WirePlain with encryption: each process seals its packets with the
	// cluster's key, and opens only packets that were sealed for it.
	WireSealed Wire = "sealed"
	// WireLong is WirePlain with identities of 26 to 58 bytes, as an IPv6 address, a UUID or a host
	// name makes them. A MaxPacket that is too small only for these is raised.
	WireLong Wire = "long"
)

// String returns the name of the wire.
func (wire Wire) String() string {
	if wire == WirePlain {
		return "plain"
	}
	return string(wire)
}

// UnmarshalText parses the name of a wire.
func (wire *Wire) UnmarshalText(text []byte) error {
	for _, known := range Wires() {
		if string(text) == known.String() || string(text) == string(known) {
			*wire = known
			return nil
		}
	}
	return fmt.Errorf("sim: there is no wire %q", text)
}

// Wires returns all wires.
func Wires() []Wire { return []Wire{WirePlain, WireFoca, WireSealed, WireLong} }

// The codecs of all worlds.
var (
	codec     = swim.Plain(appendID, parseID, idSize)
	focaCodec = foca.Codec(appendID, parseID, idSize)
	longCodec = swim.Plain(appendLongID, parseLongID, slices.Max(longIDSizes))
)

// Codec returns the codec of the wire.
func (wire Wire) Codec() swim.Codec[ID] {
	if wire == WireFoca {
		return focaCodec
	}
	return wire.plainCodec()
}

// plainCodec returns the format of [swim.Plain] with the identities of the wire.
func (wire Wire) plainCodec() swim.Codec[ID] {
	if wire == WireLong {
		return longCodec
	}
	return codec
}

// expressed returns the part of a packet that the wire can express.
func (wire Wire) expressed(p *swim.Packet[ID]) *swim.Packet[ID] {
	if wire != WireFoca {
		return p
	}
	limits := swim.LimitsOf(focaCodec)
	said := *p
	h := &said.Header
	h.SrcMetadata, h.NackAfter, h.Page = 0, 0, 0
	h.Anybody = h.Message == swim.MessageAnnounce
	h.SrcIncarnation, h.Number = min(h.SrcIncarnation, limits.Incarnation), h.Number&limits.Number
	if h.Message == swim.MessageTurnUndead {
		h.About, h.AboutIncarnation = h.Dst, limits.Incarnation
	}
	said.Updates = slices.Clone(p.Updates)
	for i := range said.Updates {
		u := &said.Updates[i]
		u.Metadata, u.By, u.Incarnation = 0, nil, min(u.Incarnation, limits.Incarnation)
		u.State = min(u.State, swim.Down)
	}
	return &said
}

// read parses a packet of any wire, for traces.
func read(data []byte, p *swim.Packet[ID]) error {
	if codec.Parse(data, p) == nil || longCodec.Parse(data, p) == nil {
		return nil
	}
	return focaCodec.Parse(data, p)
}

// configs returns all configurations that nodes get for a configuration of the plan.
func (wire Wire) configs(cfg swim.Config) []swim.Config {
	if wire == WireFoca {
		return []swim.Config{wire.config(cfg, 0), wire.config(cfg, 1)}
	}
	return []swim.Config{wire.config(cfg, 0)}
}

// config returns the configuration that a node gets for a configuration of the plan.
func (wire Wire) config(cfg swim.Config, node uint32) swim.Config {
	switch {
	case wire == WireSealed:
		return sealable(cfg)
	case wire == WireLong && cfg.MaxPacket >= leastPacket():
		cfg.MaxPacket = max(cfg.MaxPacket, longCodec.MaxHeader()+longCodec.MaxUpdate())
		return cfg
	case wire != WireFoca:
		return cfg
	}
	cfg.HoldStreams = false // that wire has datagrams alone
	if node%2 == 0 {
		return cfg
	}
	return focaConfig(cfg)
}

// focaConfig switches the settings off that foca does not have.
func focaConfig(cfg swim.Config) swim.Config {
	cfg.MaxHealth, cfg.StallLimit, cfg.DeafLimit, cfg.LongestPause = swim.Off, swim.Off, swim.Off, swim.Off
	return cfg
}
