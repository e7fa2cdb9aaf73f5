package swim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// roomy is a codec that needs more room than its identities take.
type roomy struct {
	Codec[who]
	header, update int
}

func (c roomy) MaxHeader() int { return c.header }
func (c roomy) MaxUpdate() int { return c.update }

func TestErrorForLongIdentitiesNamesTheCodec(t *testing.T) {
	for _, test := range []struct {
		header, update, maxPacket int
		want                      string // empty if the core is valid
	}{
		{1000, 400, 0, ""},
		{1000, 401, 0, "at least 1401, not 1400: the codec needs that"},
		{1000, 401, 1401, ""},
		{65000, 507, maxDatagram, ""},
		{65000, 508, maxDatagram, "at least 65508, but no datagram holds more than 65507 bytes: the codec's longest identity is too long"},
	} {
		t.Run(fmt.Sprint(test.header+test.update, " in ", test.maxPacket), func(t *testing.T) {
			_, err := New(who{"a", 1}, Config{MaxPacket: test.maxPacket}, Codec[who](roomy{names, test.header, test.update}), nil)
			if test.want == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			wrong, ok := errors.AsType[*ConfigError](err)
			if !ok || wrong.Field != "MaxPacket" || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "longest identity") {
				t.Errorf("got %v, want a ConfigError for MaxPacket with %q", err, test.want)
			}
		})
	}
}
