package mlwire

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
)

type hexBytes []byte

func (h *hexBytes) UnmarshalText(text []byte) (err error) {
	*h, err = hex.AppendDecode([]byte{}, bytes.TrimSuffix(text, []byte("…")))
	return err
}

// said is a message in the vectors, with the layers around it.
type said struct {
	Type, Node, Name, From, SourceNode, Label    string
	Error                                        any // a text, or whether there is one
	Addr, Target, Meta, Vsn, SourceAddr, Payload hexBytes
	UserState                                    hexBytes `json:"user_state"`
	SeqNo, Incarnation                           uint32
	Port, SourcePort                             uint16
	Nack, Join, Compressed, CRC                  bool
	State, Encryption                            int
	Nodes                                        []said
}

func (s *said) message() *Message {
	m := &Message{
		Member: Member{Name: s.Node + s.Name, Addr: s.Addr, Meta: s.Meta, Vsn: s.Vsn, State: s.State, Incarnation: s.Incarnation, Port: s.Port},
		From:   s.From, SeqNo: s.SeqNo, Payload: s.Payload, SourceNode: s.SourceNode, SourceAddr: s.SourceAddr, SourcePort: s.SourcePort,
		WantsNack: s.Nack, Join: s.Join,
	}
	for kind, name := range kindNames {
		if name == s.Type {
			m.Kind = kind
		}
	}
	switch m.Kind {
	case IndirectPing:
		m.Addr = s.Target
	case PushPull:
		m.Payload = s.UserState
	case Error:
		m.Payload = []byte(s.Error.(string))
	}
	for _, node := range s.Nodes {
		m.Members = append(m.Members, node.message().Member)
	}
	return m
}

type vector struct {
	said
	Hex, Key, Client, Server hexBytes
	Message                  said
	Messages                 []said
	Packets                  []vector
	Parts                    int
	Taken, Accepted, Refused bool
	ReadAs                   said     `json:"read_as"`
	ClientSays               said     `json:"client_says"`
	ServerSays               *said    `json:"server_says"`
	ServerKey                hexBytes `json:"server_key"`
	ReceiverKey              hexBytes `json:"receiver_key"`
	ReceiverLabel            string   `json:"receiver_label"`
}

func vectors(t testing.TB, section string) (all []vector) {
	t.Helper()
	var sections map[string]json.RawMessage
	text, err := os.ReadFile("testdata/vectors.json")
	if err = cmp.Or(err, json.Unmarshal(text, &sections)); err == nil {
		err = json.Unmarshal(sections[section], &all)
	}
	if len(all) == 0 || err != nil {
		t.Fatal(section, err)
	}
	return all
}

// sameNonce is a key that encrypts with the nonce of what it decrypted last.
type sameNonce struct {
	cipher.AEAD
	secret, nonce []byte
}

func (k *sameNonce) Open(b, _, data, additional []byte) ([]byte, error) {
	k.nonce = data[:12]
	return k.AEAD.Open(b, nil, data, additional)
}

func (k *sameNonce) Seal(b, _, plain, additional []byte) []byte {
	block, _ := aes.NewCipher(k.secret)
	gcm, _ := cipher.NewGCM(block)
	return gcm.Seal(append(b, k.nonce...), k.nonce, plain, additional)
}

func (s *said) layers(secret []byte) *Layers {
	l := &Layers{Label: s.Label, Checksum: s.CRC, Compress: s.Compressed, Padded: s.Encryption == 0}
	if key, err := NewKey(secret); err == nil {
		l.Keys = []cipher.AEAD{&sameNonce{AEAD: key, secret: secret}}
	}
	return l
}

func equal(t *testing.T, name string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %#v\nwant %#v", name, got, want)
	}
}

func TestMessagesAreWrittenToTheByte(t *testing.T) {
	for _, v := range vectors(t, "messages") {
		want := v.Message.message()
		equal(t, v.Name, want.Append(nil), []byte(v.Hex))
		if want.Kind == Error {
			got, _ := new(Layers).ReadAnswer(bytes.NewReader(v.Hex))
			equal(t, v.Name, got, want)
			continue
		}
		got, _ := new(Layers).ParseDatagram(nil, v.Hex)
		equal(t, v.Name, got, []Message{*want})
	}
}

func TestDatagramsAreWrittenToTheByte(t *testing.T) {
	all := vectors(t, "packets")
	for _, conversation := range vectors(t, "conversations") {
		all = append(all, conversation.Packets...)
	}
	for _, v := range all {
		if v.Client != nil {
			testStream(t, &v)
			continue
		}
		l, c := v.layers(v.Key), Compound{Room: 1400}
		l.Compress = strings.Contains(v.Name, "compressed")
		var want []Message
		for _, s := range v.Messages {
			want = append(want, *s.message())
			c.Add(s.message().Append(nil))
		}
		got, err := l.ParseDatagram(nil, v.Hex)
		equal(t, v.Name, err, nil)
		equal(t, v.Name, got, want)
		equal(t, v.Name, l.Datagram(c.Append(nil)), []byte(v.Hex))
		equal(t, v.Name, len(v.Hex) <= len(c.Append(nil))+l.Overhead(), true)
	}
}

func TestStreamsAreWrittenToTheByte(t *testing.T) {
	for _, v := range vectors(t, "streams") {
		if !v.Refused {
			testStream(t, &v)
			continue
		}
		l, want := v.layers(v.ServerKey), ErrKey
		if v.ServerSays == nil {
			want = ErrLabel
			if !strings.Contains(v.Name, "too many") {
				l.Label = "ours"
			}
		}
		if _, err := l.ReadRequest(bytes.NewReader(v.Client)); !errors.Is(err, want) {
			t.Errorf("%s: %v", v.Name, err)
		}
	}
}

func testStream(t *testing.T, v *vector) {
	l := v.ClientSays.layers(v.Key)
	got, _ := l.ReadRequest(iotest.OneByteReader(bytes.NewReader(v.Client)))
	equal(t, v.Name, got, v.ClientSays.message())
	data, _ := l.Request(v.ClientSays.message())
	equal(t, v.Name, data, []byte(v.Client))
	for size := range v.Client {
		if _, err := l.ReadRequest(bytes.NewReader(v.Client[:size])); err == nil {
			t.Errorf("%s: the first %d bytes are read", v.Name, size)
		}
	}
	if v.ServerSays != nil {
		got, _ = l.ReadAnswer(bytes.NewReader(v.Server))
		equal(t, v.Name, got, v.ServerSays.message())
		data, _ = l.Answer(v.ServerSays.message())
		equal(t, v.Name, data, []byte(v.Server))
	}
}

func TestOtherSpellingsAreReadAsByTheOriginal(t *testing.T) {
	for _, v := range vectors(t, "tolerated") {
		got, err := new(Layers).ParseDatagram(nil, v.Hex)
		equal(t, v.Name, err == nil, v.Accepted)
		if v.ReadAs.Type = v.Type; v.Accepted {
			equal(t, v.Name, got, []Message{*v.ReadAs.message()})
		}
	}
}

func TestDatagramsAreRefusedAsByTheOriginal(t *testing.T) {
	for _, v := range vectors(t, "refused") {
		v.Label = v.ReceiverLabel
		got, _ := v.layers(v.ReceiverKey).ParseDatagram(nil, v.Hex)
		equal(t, v.Name, len(got) == 1 && (got[0].Kind == User || got[0].Name == "b"), v.Taken) // the receiver is b
	}
}

func TestCompoundsHaveTheirParts(t *testing.T) {
	for _, v := range vectors(t, "compounds") {
		got, _ := new(Layers).ParseDatagram(nil, v.Hex)
		equal(t, v.Name, len(got), v.Parts)
	}
}
