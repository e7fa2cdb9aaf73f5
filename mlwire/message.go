package mlwire

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// A Kind is the first byte of a message.
type Kind uint8

// The kinds, and the fields of [Message] that they have.
const (
	Ping         Kind = 0  // Name of the receiver, or empty for any; SeqNo; perhaps the source
	IndirectPing Kind = 1  // Name, Addr and Port of the target; SeqNo; WantsNack; perhaps the source
	Ack          Kind = 2  // SeqNo, Payload
	Suspect      Kind = 3  // Name, Incarnation, From
	Alive        Kind = 4  // Member without its State
	Dead         Kind = 5  // Name, Incarnation, From; the member left if From is its Name
	PushPull     Kind = 6  // Join, Members, Payload; in streams only
	User         Kind = 8  // Payload
	Nack         Kind = 11 // SeqNo
	Error        Kind = 13 // Payload, a text; in streams only
)

// The first bytes of the layers around messages.
const (
	compound   = 7
	compressed = 9
	encrypted  = 10
	checksum   = 12
	labelled   = 244
)

var kindNames = map[Kind]string{
	Ping: "ping", IndirectPing: "indirect-ping", Ack: "ack", Suspect: "suspect", Alive: "alive",
	Dead: "dead", PushPull: "push-pull", User: "user", Nack: "nack", Error: "error",
}

// String returns the kind in lower case.
func (k Kind) String() string {
	if name, known := kindNames[k]; known {
		return name
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// A Member is what an alive message or a push/pull says of one member.
type Member struct {
	Name string
	// Addr has 4 or 16 bytes. memberlist compares them as they are, so pass them on unchanged.
	Addr []byte
	Meta []byte
	// Vsn are the lowest, highest and current version of the protocol, and then of the delegate.
	Vsn         []byte
	State       int // 0 alive, 1 suspect, 2 dead, 3 left
	Incarnation uint32
	Port        uint16
}

// A Message is any message. Its [Kind] says which fields count.
type Message struct {
	Kind Kind
	Member
	From    string // the accuser
	SeqNo   uint32
	Payload []byte

	SourceNode string
	SourceAddr []byte // where to answer
	SourcePort uint16
	WantsNack  bool

	Join    bool
	Members []Member
}

// maxFields is the most that a map has.
const maxFields = 8

// fields appends the fields of a message that is a single map, sorted as on the wire.
func (m *Message) fields(to []field) []field {
	node, seq, inc := field{"Node", &m.Name}, field{"SeqNo", &m.SeqNo}, field{"Incarnation", &m.Incarnation}
	addr, name, port := field{"SourceAddr", &m.SourceAddr}, field{"SourceNode", &m.SourceNode}, field{"SourcePort", &m.SourcePort}
	switch m.Kind {
	case Ping:
		return append(to, node, seq, addr, name, port)
	case IndirectPing:
		return append(to, field{"Nack", &m.WantsNack}, node, field{"Port", &m.Port}, seq, addr, name, port, field{"Target", &m.Addr})
	case Ack:
		return append(to, field{"Payload", &m.Payload}, seq)
	case Nack:
		return append(to, seq)
	case Suspect, Dead:
		return append(to, field{"From", &m.From}, inc, node)
	case Alive:
		return append(to, field{"Addr", &m.Addr}, inc, field{"Meta", &m.Meta}, node, field{"Port", &m.Port}, field{"Vsn", &m.Vsn})
	case Error:
		return append(to, field{"Error", &m.Payload})
	}
	return to
}

// written is fields without those of the source that are empty.
func (m *Message) written(to []field) []field {
	return slices.DeleteFunc(m.fields(to), func(f field) bool {
		return f.name == "SourceAddr" && len(m.SourceAddr) == 0 || f.name == "SourceNode" && m.SourceNode == "" || f.name == "SourcePort" && m.SourcePort == 0
	})
}

// Append appends the message as it is in a datagram.
func (m *Message) Append(b []byte) []byte {
	b = append(b, byte(m.Kind))
	if m.Kind == User {
		return append(b, m.Payload...)
	}
	return appendMap(b, m.written(make([]field, 0, maxFields)))
}

// read reads the map of a message whose Kind is set.
func (m *Message) read(r *reader) {
	switch fields := m.fields(make([]field, 0, maxFields)); {
	case len(fields) == 0:
		r.fail(fmt.Errorf("%w: unexpected %v", ErrMalformed, m.Kind))
	case m.Kind == Suspect || m.Kind == Dead:
		r.fields(fields, &m.Incarnation, &m.Name, &m.From)
	default:
		r.fields(fields)
	}
}

// String returns the kind and the fields as one printable line.
func (m *Message) String() string {
	words := []string{m.Kind.String()}
	if m.Kind == User {
		words = append(words, fmt.Sprintf("%q", m.Payload))
	}
	for _, f := range m.written(nil) {
		words = append(words, f.name+"="+f.text())
	}
	return strings.Join(words, " ")
}

func (f field) text() string {
	switch v := f.value.(type) {
	case *string:
		return fmt.Sprintf("%q", *v)
	case *uint16:
		return fmt.Sprint(*v)
	case *uint32:
		return fmt.Sprint(*v)
	case *bool:
		return fmt.Sprint(*v)
	case *[]byte:
		switch f.name {
		case "Addr", "SourceAddr", "Target":
			return net.IP(*v).String()
		case "Vsn":
			return fmt.Sprint(*v)
		}
		return fmt.Sprintf("%q", *v)
	}
	return ""
}
