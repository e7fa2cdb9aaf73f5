package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func FuzzShortCutsAgreeWithPackageJSON(f *testing.F) {
	for _, seed := range []string{
		`""`, `"a"`, `"YQ=="`, `"YQ="`, `"YQ"`, `"===="`, `"YQ==YQ=="`, `"Y\nQ=="`, `"\u0059Q=="`, `"é"`,
		"\"\xff\"", `"\ud800"`, `null`, `7`, `true`, `[1]`, `{"a":"b"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if !json.Valid(value) {
			value = fmt.Appendf(nil, `"%s"`, value)
		}
		if !json.Valid(value) {
			return
		}
		value = bytes.TrimSpace(value)
		for _, kind := range []any{"", new(""), []byte{}, false, 0.0, []string{}} {
			got := reflect.New(reflect.TypeOf(kind)).Interface()
			want := reflect.New(reflect.TypeOf(kind)).Interface()
			gotErr := unmarshal(value, got)
			wantErr := json.Unmarshal(value, want)
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(gotErr, wantErr) {
				t.Errorf("%q as %T: the result differs, with the error %v instead of %v", value, kind, gotErr, wantErr)
			}
		}
		if value[0] == '"' {
			var want string
			assert.Must(t, json.Unmarshal(value, &want))
			assert.Equal(t, "the name", unquote(value), want)
		}
	})
}
