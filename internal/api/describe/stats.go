package describe

import (
	"maps"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/swim"
)

// Stats returns the counters of a node.
func Stats(s selkie.Stats) client.Stats {
	p := s.Protocol
	info := client.Stats{
		PacketsSent: s.PacketsSent, PacketsReceived: s.PacketsReceived,
		BytesSent: s.BytesSent, BytesReceived: s.BytesReceived,
		SendErrors: s.SendErrors, EventsLost: s.EventsLost, BroadcastsLost: s.BroadcastsLost,
		MessagesLost: s.MessagesLost, LogLost: s.LogLost, Streams: s.Streams, StreamsRefused: s.StreamsRefused,
		StreamProbes: s.StreamProbes, StreamAcks: s.StreamAcks, BadServices: s.BadServices,
		Dials: s.Dials, DialsRefused: s.DialsRefused, DialsDropped: s.DialsDropped,
		Probes: p.Probes, ProbesRelayed: p.ProbesRelayed, ProbesFailed: p.ProbesFailed, ProbesVoid: p.ProbesVoid,
		Refutations: p.Refutations, Renewals: p.Renewals, Conflicts: p.Conflicts,
		UnconfirmedDowns: p.UnconfirmedVerdicts,
		Pauses:           p.Pauses, Deaf: p.Deaf, Health: p.Health,
		Backlog: p.Backlog, Broadcasts: p.Broadcasts, Relays: p.Relays, Connections: s.Connections,
		MapBytes:         s.MapBytes,
		Drops:            make(map[string]uint64),
		MessagesSent:     make(map[string]uint64),
		MessagesReceived: make(map[string]uint64),
		Refused:          make(map[string]uint64),
	}
	maps.Copy(info.Refused, s.Refused)
	for i, n := range p.Drops {
		if n > 0 {
			info.Drops[swim.Drop(i).String()] = n
		}
	}
	for i := range p.Sent {
		if m := swim.Message(i); m.Valid() {
			info.MessagesSent[m.String()] = p.Sent[i]
			info.MessagesReceived[m.String()] = p.Received[i]
		}
	}
	return info
}
