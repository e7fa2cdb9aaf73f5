package api

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// repeated returns n copies of a text, separated by commas.
func repeated(text string, n int) string { return strings.Repeat(text+",", n-1) + text }

func TestALongListIsRefusedBeforeItIsDecoded(t *testing.T) {
	const size = 256 << 10
	for _, c := range [][5]string{
		{"join", `{"seeds":[`, `""`, `]}`, "seeds has more than 32768 elements"},
		{"join", `{"seeds":[`, `0`, `]}`, "seeds has more than 32768 elements"},
		{"tags", `{"unset":[`, `""`, `]}`, "unset has more than 32768 elements"},
		{"tags", `{"set":{`, `"":""`, `}}`, "set has more than 32768 elements"},
		{"query", `{"tags":{`, `"":""`, `}}`, "tags has more than 32768 elements"},
		{"send", `{"payload":[`, `-1`, `]}`, "payload must be a string in base64, not a list"},
		{"send", `{`, `"":0`, `}`, "the body has more than 256 fields"},
		{"leave", `{`, `"":0`, `}`, "the body has more than 256 fields"},
	} {
		t.Run(c[0]+c[1]+c[2], func(t *testing.T) {
			body := []byte(c[1] + repeated(c[2], size/len(c[2]+",")) + c[3])
			var err error
			allocated := assert.Allocated(func() {
				if c[0] == "leave" {
					err = CheckLeave(body, nil)
				} else {
					err = Decode(body, nil, reflect.New(requests[c[0]]).Interface())
				}
			})
			assert.AtMost(t, "the allocated bytes", allocated, 12*size)
			assert.Equal(t, "the error", fmt.Sprint(err), c[4])
		})
	}
}

func TestARepeatedFieldIsDecodedOnce(t *testing.T) {
	body := []byte("{" + repeated(`"set":{`+repeated(`"":""`, 1000)+"}", 50) + "}")
	allocated := assert.Allocated(func() { assert.Must(t, Decode(body, nil, new(TagsRequest))) })
	assert.AtMost(t, "the allocated bytes", allocated, 12*len(body))
}

func TestListsUpToTheLimitAreAccepted(t *testing.T) {
	var tags TagsRequest
	assert.Must(t, Decode([]byte(`{"unset":[`+repeated(`"a,b"`, 32768)+`]}`), nil, &tags))
	assert.Equal(t, "the keys", len(tags.Unset), 32768)

	// Some JSON libraries write bytes as a list of numbers, whose length only the size of the body
	// limits.
	var broadcast BroadcastRequest
	assert.Must(t, Decode([]byte(`{"payload":[`+repeated("0, 255 ,null", 20000)+`]}`), nil, &broadcast))
	assert.Equal(t, "the payload", broadcast.Payload, slices.Repeat([]byte{0, 255, 0}, 20000))
}
