package api

import (
	"fmt"
	"strings"
	"testing"
)

func describeExport(text string) string {
	var parts []string
	for e, err := range ReadExport(strings.NewReader(text)) {
		if err != nil {
			return err.Error()
		}
		parts = append(parts, fmt.Sprintf("%d:%q=%q", e.Line, e.Key, e.Value))
	}
	return strings.Join(parts, " ")
}

var exports = map[string]string{
	"":     "",
	"[]\n": "",
	"\ufeff{\"key\":\"a\",\"value\":\"MQ==\"}\r\n\r\n{\"key\":\"b\",\"value_text\":\"\"}": `1:"a"="1" 3:"b"=""`,
	"[\n {\n\"key\":\"a\",\"value\":\"\"},\n" + entryB + "\n]\n[" + entryA + "]":          `2:"a"="" 4:"b"="" 6:"a"=""`,
	entryA + ",\n" + entryB + ",":                               `1:"a"="" 2:"b"=""`,
	`{"key":"}\"{\\","value_text":"{","note":{"a":[{}]}}`:       `1:"}\"{\\"="{"`,
	`{"key":"\ufffda","key_bytes":"/2E=","value":""}`:           `1:"\xffa"=""`,
	`{"key":"a","deleted":true}`:                                `1:"a"=""`,
	`{"Key":"a","Flags":0,"Value":""}`:                          `1:"a"=""`,
	`{"key":"a"}`:                                               "line 1: the entry has no value",
	`{"key":"a","value":null}`:                                  "line 1: the entry has no value",
	`{"key":"b","key_bytes":"/2E="}`:                            "line 1: key and key_bytes differ",
	entryA + "\nrate=100":                                       "line 2: an entry must be a JSON object",
	"[" + entryA + ",\n":                                        "line 2: the input ends in the middle",
	entryA + "\n{\"key\":\"b":                                   "line 2: the input ends in the middle",
	"{\"key\":\"a}\n" + entryB:                                  "line 1: the entry that begins here is not JSON",
	"[" + entryA + "\n" + entryB + "]":                          "line 2: the entry that begins here is not JSON",
	"[" + entryA + ",]":                                         "line 1: this is not JSON",
	"[," + entryA + "]":                                         "line 1: this is not JSON",
	"[[" + entryA + "]]":                                        "line 1: an entry must be a JSON object",
	"\n{\"key\":\"a\",\"value\":\"MQ==\",\"value_text\":\"2\"}": "line 2: value and value_text differ",
	`{"key":"a","value_text":"x","TTL":3}`:                      "line 1: TTL is not supported",
	"{\"key\":\"a\",\"value_text\":\"caf\xe9\"}":                "line 1: value_text is not UTF-8",
	"\xff\xfe[\x00\n\x00]\x00":                                  "",
}

const (
	entryA = `{"key":"a","value_text":""}`
	entryB = `{"key":"b","value_text":""}`
)

func TestExportsAreReadOrTheirLineIsNamed(t *testing.T) {
	for text, want := range exports {
		if got := describeExport(text); got != want && (!strings.HasPrefix(want, "line") || !strings.HasPrefix(got, want)) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func TestEntriesTellHowTheySpellTheirValues(t *testing.T) {
	for fields, want := range map[string]ValueForm{
		`"value_text":"8080"`:                    Handwritten,
		`"deleted":true`:                         Handwritten,
		`"value":""`:                             Handwritten,
		`"value":[1,2,3]`:                        Handwritten,
		`"value_text":""`:                        Explicit,
		`"value":"MTAw","value_text":"100"`:      Explicit,
		`"value":"8080","value_is_base64":true`:  Explicit,
		`"value":"8080","flags":0`:               Explicit,
		`"value":"gAA="`:                         LikelyBase64,
		`"value":"gAA\u003d"`:                    LikelyBase64,
		`"value":"8080"`:                         Ambiguous,
		`"value":"H4sIAAAAAAAA+8tIzcnJBwCG"`:     LikelyBase64,
		`"value":"GMT+0100"`:                     Ambiguous,
		`"Value":"/var/lib"`:                     Ambiguous,
		`"value":"8080","value_text":null`:       Ambiguous,
		`"value":"8080","value_is_base64":false`: Ambiguous,
	} {
		entry, err := decodeExported([]byte(`{"key":"a",` + fields + "}"))
		if err != nil || entry.Form != want {
			t.Errorf("%s has the form %d, want %d: %v", fields, entry.Form, want, err)
		}
	}
}

func TestHugeEntryIsRefusedBeforeItsEnd(t *testing.T) {
	text := `{"key":"a","value_text":"` + strings.Repeat("x", maxExportedEntry)
	if got := describeExport(text); !strings.Contains(got, "far larger") {
		t.Errorf("got %s", got)
	}
}

func FuzzReadExport(f *testing.F) {
	for text := range exports {
		f.Add(text)
	}
	f.Add(`{"key":"a","value":"8080","value_is_base64":true,"last_entry":true}`)
	f.Fuzz(func(t *testing.T, text string) {
		line := 1
		for e, err := range ReadExport(strings.NewReader(text)) {
			if err == nil && e.Line < line {
				t.Fatalf("line %d follows line %d", e.Line, line)
			}
			line = e.Line
		}
	})
}
