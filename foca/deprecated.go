package foca

import "github.com/selkie-go/selkie/swim"

// Protocol returns cfg as it is. A core follows foca's rules whenever it has a codec of this
// package.
//
// Deprecated: Use the configuration itself.
func Protocol(cfg swim.Config) swim.Config { return cfg }

var messageNames = [len(messages)]string{
	"Ping", "Ack", "PingReq", "IndirectPing", "IndirectAck", "ForwardedAck",
	"Announce", "Feed", "Gossip", "Broadcast", "TurnUndead",
}

// MessageName returns foca's name for a message, or ours if foca has no such message.
//
// Deprecated: Use [swim.Message.String], which has one name for all formats.
func MessageName(m swim.Message) string {
	if v := variant(m); v >= 0 {
		return messageNames[v]
	}
	return m.String()
}
