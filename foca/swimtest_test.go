package foca

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/swim/swimtest"
)

// checkedIDs are short and long identities of different addresses.
func checkedIDs() []swim.ID {
	return []swim.ID{
		mustID("10.0.0.1:7946", 1), mustID("10.0.0.2:7946", 1), mustID("10.0.0.3:1", 0),
		mustID("192.0.2.1:251", 1_800_000_000), mustID("[2001:db8::1]:65535", 1<<64-1),
	}
}

func TestCodecsPassTheCheckOfSwimtest(t *testing.T) {
	long.Only(t)
	t.Run("bincode", func(t *testing.T) { swimtest.Codec(t, Bincode(), checkedIDs()...) })
	t.Run("postcard", func(t *testing.T) { swimtest.Codec(t, Postcard(), checkedIDs()...) })
	t.Run("names", func(t *testing.T) { swimtest.Codec(t, nameCodec(), names()...) })
}

// overstated is a codec that claims other limits than it has.
type overstated struct {
	swim.Codec[swim.ID]
	limits swim.Limits
}

func (c overstated) Limits() swim.Limits { return c.limits }

// reports collects the errors of a check.
type reports struct {
	testing.TB
	strings.Builder
}

func (r *reports) Errorf(format string, args ...any) { fmt.Fprintf(r, format+"\n", args...) }

func TestCheckOfSwimtestFindsEachLimitThatIsNotDeclared(t *testing.T) {
	long.Only(t)
	for want, widen := range map[string]func(*swim.Limits){
		"SrcIncarnation is 65535, want 65536": func(l *swim.Limits) { l.Incarnation++ },
		"Number is 255, want 511":             func(l *swim.Limits) { l.Number = 511 },
		"padded to 1000":                      func(l *swim.Limits) { l.Unpadded = false },
		"Digest is":                           func(l *swim.Limits) { l.Unsynced = false },
		"Parse accepts 19 of the 21 bytes":    func(l *swim.Limits) { l.Terse = false },
		"By is []":                            func(l *swim.Limits) { l.Anonymous = false },
	} {
		limits := swim.LimitsOf(Postcard())
		widen(&limits)
		got := &reports{TB: t}
		swimtest.Codec(got, overstated{Postcard(), limits}, checkedIDs()...)
		if !strings.Contains(got.String(), want) {
			t.Errorf("with %+v no report says %q:\n%s", limits, want, got.String())
		}
	}
}
