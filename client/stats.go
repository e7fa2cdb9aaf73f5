package client

// Stats are the counters and sizes of a member. [selkie.Stats] and [swim.Stats] explain them. Drops
// and Refused count packets by reason, and MessagesSent and MessagesReceived by their type in the
// protocol.
//
// [swim.Stats]: https://pkg.go.dev/github.com/selkie-go/selkie/swim#Stats
// [selkie.Stats]: https://pkg.go.dev/github.com/selkie-go/selkie#Stats
type Stats struct {
	PacketsSent      uint64            `json:"packets_sent"`
	PacketsReceived  uint64            `json:"packets_received"`
	BytesSent        uint64            `json:"bytes_sent"`
	BytesReceived    uint64            `json:"bytes_received"`
	SendErrors       uint64            `json:"send_errors"`
	EventsLost       uint64            `json:"events_lost"`
	BroadcastsLost   uint64            `json:"broadcasts_lost"`
	MessagesLost     uint64            `json:"messages_lost"`
	LogLost          uint64            `json:"log_lost"`
	BadServices      uint64            `json:"bad_services"`
	Streams          uint64            `json:"streams"`
	StreamsRefused   uint64            `json:"streams_refused"`
	StreamProbes     uint64            `json:"stream_probes"`
	StreamAcks       uint64            `json:"stream_acks"`
	Dials            uint64            `json:"dials"`
	DialsRefused     uint64            `json:"dials_refused"`
	DialsDropped     uint64            `json:"dials_dropped"`
	Probes           uint64            `json:"probes"`
	ProbesRelayed    uint64            `json:"probes_relayed"`
	ProbesFailed     uint64            `json:"probes_failed"`
	ProbesVoid       uint64            `json:"probes_void"`
	Refutations      uint64            `json:"refutations"`
	Renewals         uint64            `json:"renewals"`
	Conflicts        uint64            `json:"conflicts"`
	UnconfirmedDowns uint64            `json:"unconfirmed_downs"`
	Pauses           uint64            `json:"pauses"`
	Deaf             uint64            `json:"deaf"`
	Health           int               `json:"health"`
	Backlog          int               `json:"backlog"`
	Broadcasts       int               `json:"broadcasts"`
	Relays           int               `json:"relays"`
	Connections      int               `json:"connections"`
	MapBytes         int               `json:"map_bytes"` // The size is counted as for the limit of the maps.
	Drops            map[string]uint64 `json:"drops"`
	Refused          map[string]uint64 `json:"refused"`
	MessagesSent     map[string]uint64 `json:"messages_sent"`
	MessagesReceived map[string]uint64 `json:"messages_received"`
}
