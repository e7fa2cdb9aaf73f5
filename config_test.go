package selkie

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestBindMayLackAPart(t *testing.T) {
	for at, want := range map[string]string{
		"":                "127.0.0.1:0",
		":0":              "127.0.0.1:0",
		":7000":           "127.0.0.1:7000",
		"localhost:7000":  "127.0.0.1:7000",
		"10.0.0.7":        "10.0.0.7:7946",
		"::1":             "[::1]:7946",
		"[::1]":           "[::1]:7946",
		"[::1]:0":         "[::1]:0",
		"0.0.0.0:0":       "0.0.0.0:0",
		"10.0.0.7:port":   "",
		"10.0.0.7:1:2":    "",
		"10.0.0.7:123456": "",
	} {
		got, err := parseBind(at)
		if (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q becomes %v, %v, want %s", at, got, err, want)
		}
	}
}

// TestMembersSendPacketsOfDifferentSizes, as during a roll-out. How much one accepts does not
// depend on how much it sends.
func TestMembersSendPacketsOfDifferentSizes(t *testing.T) {
	for name, speak := range map[string]func(*Config){
		"framed": func(*Config) {},
		"sealed": keys(NewKey()),
		"foca":   likeFoca,
	} {
		synctest.Test(t, func(t *testing.T) {
			network := mem.NewNetwork()
			got := make(chan int, 10)
			large := start(t, network, addr(0), speak, func(c *Config) { c.Protocol.MaxPacket = swim.Config{}.WithDefaults().MaxReceive })
			receive(start(t, network, addr(1), speak, seeds(addr(0))), func(m Message) { got <- len(m.Payload) })
			time.Sleep(3 * time.Second)
			for _, size := range []int{5_000, 65_000} {
				if err := large.Broadcast(make([]byte, size)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				select {
				case arrived := <-got:
					if arrived != size {
						t.Errorf("%s: %d bytes arrived of %d", name, arrived, size)
					}
				default:
					t.Errorf("%s: %d bytes did not arrive", name, size)
				}
			}
		})
	}
}

func TestConfigIsValidUpToItsLimits(t *testing.T) {
	for name, c := range map[string]struct {
		Config
		valid bool
	}{
		"smallest message":      {Config{MaxMessage: 1}, true},
		"largest message":       {Config{MaxMessage: 1 << 30}, true},
		"negative message":      {Config{MaxMessage: -1}, false},
		"huge message":          {Config{MaxMessage: 1<<30 + 1}, false},
		"foca with a name":      {Config{Wire: WireFoca, Name: "a"}, false},
		"foca with tags":        {Config{Wire: WireFoca, Tags: map[string]string{"a": ""}}, false},
		"postcard with a key":   {Config{Wire: WireFocaPostcard, Keys: []Key{keyA}}, false},
		"source without a name": {Config{Sources: []SeedSource{{Find: silent.Find}}}, false},
	} {
		assert.Equal(t, name, c.withDefaults().validate() == nil, c.valid)
	}
}
