package api

import (
	"fmt"
	"strings"
	"testing"
)

func describeExport(text string) string {
	var parts []string
	for e, err := range ReadExport([]byte(text)) {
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
	"[\n {\n\"key\":\"a\"},\n {\"key\":\"b\"}\n]\n[{\"key\":\"c\"}]":                      `2:"a"="" 4:"b"="" 6:"c"=""`,
	`{"key":"\ufffda","key_bytes":"/2E="}`:                                                `1:"\xffa"=""`,
	`{"key":"b","key_bytes":"/2E="}`:                                                      "line 1: key and key_bytes differ",
	"{\"key\":\"a\"}\nrate=100":                                                           "line 2: an entry must be a JSON object",
	"[{\"key\":\"a\"},\n":                                                                 "line 2: the input ends in the middle",
	"{\"key\":\"a\"}\n{\"key\":\"b":                                                       "line 2: the input ends in the middle",
	"[{\"key\":\"a\"}\n{\"key\":\"b\"}]":                                                  "line 2: the entry that begins here is not JSON",
	"[{\"key\":\"a\"},]":                                                                  "line 1: this is not JSON",
	"\n{\"key\":\"a\",\"value\":\"MQ==\",\"value_text\":\"2\"}":                           "line 2: value and value_text differ",
	`{"key":"a","value_text":"x","TTL":3}`:                                                "line 1: TTL is not supported",
	"{\"key\":\"a\",\"value_text\":\"caf\xe9\"}":                                          "line 1: value_text is not UTF-8",
}

func TestExportsAreReadOrTheirLineIsNamed(t *testing.T) {
	for text, want := range exports {
		if got := describeExport(text); got != want && (!strings.HasPrefix(want, "line") || !strings.HasPrefix(got, want)) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func FuzzReadExport(f *testing.F) {
	for text := range exports {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		line := 1
		for e, err := range ReadExport([]byte(text)) {
			if err == nil && e.Line < line {
				t.Fatalf("line %d follows line %d", e.Line, line)
			}
			line = e.Line
		}
	})
}
