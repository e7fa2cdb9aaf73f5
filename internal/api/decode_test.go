package api

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

// requests has the type of each body.
var requests = map[string]reflect.Type{
	"init": reflect.TypeFor[InitRequest](),
	"join": reflect.TypeFor[JoinRequest](), "tags": reflect.TypeFor[TagsRequest](), "send": reflect.TypeFor[SendRequest](),
	"broadcast": reflect.TypeFor[BroadcastRequest](), "query": reflect.TypeFor[QueryRequest](), "ping": reflect.TypeFor[PingRequest](),
	"forget": reflect.TypeFor[ForgetRequest](), "write": reflect.TypeFor[WriteRequest](), "use": reflect.TypeFor[KeyRequest](),
	"access": reflect.TypeFor[AccessRequest](),
	"add":    reflect.TypeFor[NewKeyRequest](), "drain": reflect.TypeFor[DrainRequest](), "resume": reflect.TypeFor[ResumeRequest](),
	"register": reflect.TypeFor[RegisterRequest](), "deregister": reflect.TypeFor[DeregisterRequest](),
	"drain/service": reflect.TypeFor[DrainServiceRequest](), "resume/service": reflect.TypeFor[ResumeServiceRequest](),
	"found": reflect.TypeFor[FoundRequest](), "acquire": reflect.TypeFor[AcquireRequest](), "release": reflect.TypeFor[ReleaseRequest](),
	"evict": reflect.TypeFor[EvictRequest](), "sync": reflect.TypeFor[SyncRequest](), "batch": reflect.TypeFor[BatchRequest](),
	"claims": reflect.TypeFor[ClaimsRequest](),
}

// decoded returns what Decode makes of a body, in JSON. A route may be followed by ? and a
// parameter.
func decoded(route string, body []byte) (string, error) {
	words := strings.Split(route, "?")
	req := reflect.New(requests[words[0]]).Interface()
	if err := Decode(body, words[1:], req); err != nil {
		return "", err
	}
	text, err := json.Marshal(req)
	return string(text), err
}

func TestRequestThatIsNotClearIsRefusedWithItsField(t *testing.T) {
	for _, c := range [][3]string{
		{"write", ``, "empty"},
		{"write", `null`, "must be a JSON object, not null"},
		{"write", `[{"key":"a"}]`, "not a list"},
		{"write", `key=a&value=1`, "not JSON: line 1"},
		{"write", "{\n\"key\":\"a\",\n}", "not JSON: line 3"},
		{"write", `{"key":"a"`, "ends in the middle"},
		{"write", "{\"key\":\"a\"}\n\n{\"key\":\"b\"}\n", "goes on after its JSON object, in line 3"},
		{"write", "\xff\xfe\x00\x00{\x00\x00\x00", "UTF-32"},
		{"write", `{}`, "key is missing"},
		{"write", `{"key":null,"value":"MQ=="}`, "key is missing"},
		{"write", `{"rate":"100"}`, "the field rate is not known, and key is missing"},
		{"write", `{"key":"a","val":"MQ=="}`, "the field val is not known, and value is missing"},
		{"write", `{"key":"a","delete":true}`, "the field delete is not known"},
		{"write", `{"key":"a","value":null,"text":"1"}`, "the field text is not known, and value is missing"},
		{"write", `{"key":"a","value_text":null}`, "value_text is null"},
		{"write", `{"key":"a","value":"250"}`, "value is not base64: plain text belongs in value_text"},
		{"write", `{"key":"a","value":250}`, "value must be a string in base64, not 250"},
		{"write", `{"key":"a","value_text":{}}`, "value_text must be a string, not an object"},
		{"write", `{"key":"a","value":"MQ==","value_text":"2"}`, "value and value_text differ"},
		{"write", `{"key":"a","value_text":"1","deleted":true}`, "deleted is true, and there is a value"},
		{"write", `{"key":"a","deleted":"true"}`, "deleted must be true or false, not a string"},
		{"write", `{"key":"a","Key":"b"}`, "key is given twice"},
		{"write", "{\"key\":\"Z\xfcrich\"}", "key is not UTF-8"},
		{"write", `{"key":"Z\udcfcrich"}`, "key is not UTF-8"},
		{"write", `{"key":"a","value_text":"\uD83D!"}`, "value_text is not UTF-8"},
		{"write?sync", `{"key":"a","value":"MQ=="}`, "sync belongs in the body"},
		{"query", `{}`, "timeout_seconds is missing"},
		{"query", `{"addr":"10.0.0.1","payload":"MQ==","timeout_seconds":1}`, "the field addr is not known, and to is missing"},
		{"query", `{"tag":"a=b","payload":"MQ==","timeout_seconds":1}`, "the field tag is not known"},
		{"query", `{"to":" ","timeout_seconds":1}`, "to is empty"},
		{"query", `{"to":null,"timeout_seconds":1}`, "to is empty"},
		{"query", `{"to":["10.0.0.1"],"timeout_seconds":1}`, "to must be a string, not a list"},
		{"query", `{"tags":{},"timeout_seconds":1}`, "tags is empty"},
		{"query", `{"to":"10.0.0.1","tags":{"a":"b"},"timeout_seconds":1}`, "give one of them"},
		{"query", `{"to":"*","payload":null,"question":"x","timeout_seconds":1}`, "the field question is not known, and payload is missing"},
		{"query", `{"to":"*","tag":{"a":"b"},"payload":"MQ==","timeout_seconds":1}`, "the field tag is not known, and tags is missing"},
		{"query?to", `{"payload":"MQ==","timeout_seconds":1}`, "to belongs in the body"},
		{"query?member", `{"payload":"MQ==","timeout_seconds":1}`, "the parameter member is not known"},
		{"send", `{"payload":"MQ=="}`, "to is missing"},
		{"send", `{"to":"10.0.0.1","message":"x"}`, "the field message is not known"},
		{"send", `{"to":"10.0.0.1","payload_text":null}`, "payload_text is null"},
		{"broadcast", `{"text":"x"}`, "the field text is not known"},
		{"ping", `{"to":"10.0.0.1","timeout":1}`, "the field timeout is not known, and timeout_seconds is missing"},
		{"ping", `{"to":"10.0.0.1","timeout_seconds":"1s"}`, "timeout_seconds must be a number, not a string"},
		{"ping", `{"to":"10.0.0.1","timeout_seconds":1e999}`, "timeout_seconds must be a number, not 1e999"},
		{"forget", `{"to":"10.0.0.1"}`, "the field to is not known, and addr is missing"},
		{"join", `{"seeds":"a","timeout_seconds":1}`, "seeds must be a list of strings, not a string"},
		{"join", `{"seeds":["a",null],"timeout_seconds":1}`, "seeds[1] must be a string, not null"},
		{"join", `{"seeds":["a,b"],"timeout_seconds":1}`, `seeds: "a,b" is not host`},
		{"join", `{"seeds":[":7946","a:0"],"timeout_seconds":1}`, `seeds: ":7946" is not host:port: the host is missing; "a:0"`},
		{"tags", `{"zone":"a"}`, "the field zone is not known, and set is missing"},
		{"tags", `{"set":{},"remove":["a"]}`, "the field remove is not known"},
		{"tags", `{"set":{"rack":12}}`, "set.rack must be a string, not 12"},
		{"tags", `{"set":{"rack":null}}`, "set.rack must be a string, not null"},
		{"tags", `{"set":{"a":"1","a":"2"}}`, "set.a is given twice"},
		{"tags", `{"set":["a=1"]}`, "set must be an object of strings, not a list"},
		{"tags", `{"set":{"a":"1"},"unset":["a"]}`, "set and unset both have a"},
		{"use", `{"key":"00000000"}`, "the field key is not known, and id is missing"},
		{"use", `{"id":"00000000","grace_seconds":"1h"}`, "grace_seconds must be a number"},
		{"add", `{"key":""}`, "key is empty"},
	} {
		if got, err := decoded(c[0], []byte(c[1])); !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("%s %s: got %s, %v; want %q", c[0], c[1], got, err, c[2])
		}
	}
}

func TestKeyThatIsNotBase64IsSentToAFieldThatExists(t *testing.T) {
	const want = "key_bytes is not base64: plain text belongs in key"
	if _, err := decoded("write", []byte(`{"key_bytes":"!","value":"MQ=="}`)); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

// clearRequests have a route, a body, and a part of the result.
var clearRequests = [][3]string{
	{"batch", `{"entries":[{"Key":"a","value":"MQ=="}, {"key":"b","deleted":true}]}`, `{"entries":[{"key":"a","value":"MQ=="},{"key":"b","deleted":true}]}`},
	{"access", `{"Refuses_Key":" none ","refuses_certificate":"PEM","members":3}`, `{"refuses_key":"none","refuses_certificate":"PEM","members":3}`},
	// Clients may send these.
	{"write", `{"key":"a"}`, `{"key":"a"}`},
	{"write", `{"key":"","value":"MQ=="}`, `{"key":"","value":"MQ=="}`},
	{"write", `{"key":"a","deleted":true}`, `{"key":"a","deleted":true}`},
	{"query", `{"payload":null,"timeout_seconds":10}`, `{"payload":null,"timeout_seconds":10}`},
	{"broadcast", `{"payload":""}`, `{"payload":""}`},
	{"broadcast", `{"payload":null}`, `{"payload":null}`},
	{"use", `{"id":"0a0b0c0d","force":false}`, `{"id":"0a0b0c0d","force":false}`},

	// Package json writes these for empty bytes.
	{"write", `{"key":"a","value":null}`, `{"key":"a"}`},
	{"broadcast", `{}`, `{"payload":null}`},
	// It also takes an entry that was read, and marked as deleted.
	{"write", `{"key":"a","value":"MQ==","deleted":true}`, `"deleted":true`},
	{"write", `{"key":"a","value":"MQ==","value_text":"1","deleted":true}`, `"deleted":true`},

	{"write", `{"key":" a ","value_text":"250"}`, `{"key":" a ","value":"MjUw"`},
	{"write", `{"key":"a","value":"MQ==","value_text":"1"}`, `"value":"MQ=="`},
	{"write", `{"key":"a","value":"","deleted":true}`, `"deleted":true`},
	{"write", `{"key":"a","value":null,"deleted":true,"why":"old"}`, `"deleted":true`},
	{"write?trace", `{"key":"a","key":"a","value":"MQ==","comment":1,"comment":2}`, `{"key":"a","value":"MQ=="}`},
	{"write", `{"key":"\ud83d\ude00 \\ud800 ü","value_text":""}`, `{"key":"😀 \\ud800 ü"`},
	{"query", `{"to":"*","tags":{"a":"b"},"payload_text":"1","timeout_seconds":1}`, `{"tags":{"a":"b"},"payload":"MQ=="`},
	{"query", `{"to":" 10.0.0.1 ","payload":"MQ==","timeout_seconds":1,"id":7}`, `{"to":"10.0.0.1",`},
	{"send", `{"to":"10.0.0.1","payload_text":"1"}`, `"payload":"MQ=="`},
	{"broadcast", `{"payload_text":"1"}`, `"payload":"MQ=="`},
	{"join", `{"seeds":[" a ","b c"],"timeout_seconds":1}`, `["a","b c"]`},
	{"init", `{"timeout_seconds":1}`, `"timeout_seconds":1`},
	{"join", `{"seeds":["dns+a:1"],"timeout_seconds":1}`, `["dns+a:1"]`},
	{"tags", `{}`, `{}`},
	{"tags", `{"set":{"Zone":"A","zone":""},"unset":null,"by":"me"}`, `{"set":{"Zone":"A","zone":""}}`},
	{"use", `{"id":" 0a0b0c0d\n","grace_seconds":0}`, `{"id":"0a0b0c0d","force":false,"grace_seconds":0}`},
	{"ping", `{"to":" a ","timeout_seconds":0.5}`, `{"to":"a","timeout_seconds":0.5}`},
	{"forget", `{"addr":" 10.0.0.1 "}`, `{"addr":"10.0.0.1"}`},
	{"add", `{"key":" secret "}`, `{"key":"secret"}`},
	{"drain", `{"reason":"repair"}`, `{"reason":"repair"}`},
	{"resume", `{}`, `{}`},
	{"sync", `{"timeout_seconds":2}`, `{"timeout_seconds":2}`},
	{"register", `{"service":" web ","addr":"80","ttl_seconds":10,"failure":"slow"}`, `{"service":"web","addr":"80","ttl_seconds":10,`},
	{"deregister", `{"service":"web","addr":"[fd00::1]:80"}`, `{"service":"web","addr":"[fd00::1]:80"`},
	{"drain/service", `{"service":"web","reason":"repair"}`, `{"service":"web","reason":"repair"}`},
	{"resume/service", `{"service":"web"}`, `{"service":"web"}`},
	{"found", `{"voters":[" a ","b","c"],"force":true}`, `{"voters":["a","b","c"],"force":true}`},
	{"acquire", `{"holder":" a "}`, `{"holder":" a ","timeout_seconds":30}`},
	{"acquire", `{"holder":"a","wait":true,"timeout_seconds":60}`, `"wait":true,"timeout_seconds":60}`},
	{"release", `{"holder":"a"}`, `{"holder":"a"}`},
	{"acquire", `{"holder":"a","secret":"s","services":{"db":"80"}}`, `{"holder":"a","secret":"s","services":{"db":"80"},"timeout_seconds":30}`},
	{"claims", `{"claims":[{"Lease":"a","holder":"b","ttl_seconds":5}]}`, `{"claims":[{"lease":"a","holder":"b","ttl_seconds":5}]}`},
	{"evict", `{"lease":"a"}`, `{"lease":"a"}`},
}

func TestClearRequestIsRead(t *testing.T) {
	for _, c := range clearRequests {
		if got, err := decoded(c[0], []byte(c[1])); err != nil || !strings.Contains(got, c[2]) {
			t.Errorf("%s %s: got %s, %v; want %s", c[0], c[1], got, err, c[2])
		}
	}
}

// rewritten returns a body with its fields in another order and letter case, with other spaces, and
// in another encoding.
func rewritten(random *rand.Rand, body string) []byte {
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	space := func() string { return pick("", " ", "\t", "\n", "\r\n  ") }
	var parts []string
	for name, value := range members([]byte(body)) {
		name = pick(name, strings.ToUpper(name), strings.ToUpper(name[:1])+name[1:])
		parts = append(parts, fmt.Sprintf("%s%q%s:%s%s", space(), name, space(), space(), value))
	}
	random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	text := pick("", "\ufeff") + space() + "{" + strings.Join(parts, ",") + space() + "}" + space()
	order := []binary.AppendByteOrder{nil, binary.LittleEndian, binary.BigEndian}[random.IntN(3)]
	if order == nil {
		return []byte(text)
	}
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}

func TestHowABodyIsWrittenDoesNotChangeItsMeaning(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		for _, c := range clearRequests {
			want, _ := decoded(c[0], []byte(c[1]))
			body := rewritten(random, c[1])
			if got, err := decoded(c[0], body); got != want {
				t.Fatalf("seed %d: %q: got %s, %v; want %s", seed, body, got, err, want)
			}
		}
	}
}
