package swim

import (
	"reflect"
	"testing"
)

// busyProber returns a prober that has asked others for help, owes a nack, and
// holds a suspicion that was confirmed.
func busyProber(t *testing.T) *testCore {
	t.Helper()
	c := prober(t, confirming(), "c", "d", "e")
	if err := c.hear("c", gossip, claim("e", 1, Suspect, 0, "c")); err != nil {
		t.Fatal(err)
	}
	c.askRelay("d", 7, "c", 400)
	if err := c.indirect(); err != nil {
		t.Fatal(err)
	}
	return c
}

// Rule 3.10: what decides what a core does next is in its hash: each value of
// Lifeguard's changes it, and taking the change back gives the hash that was.
func TestHashCoversLifeguard(t *testing.T) {
	c := busyProber(t)
	s := c.suspicionOf("e")
	for name, value := range map[string]any{
		"health score":         &c.health.score,
		"heard":                &c.health.lastHeard,
		"since":                &s.since,
		"least":                &s.min,
		"most":                 &s.max,
		"lag":                  &s.delay,
		"enough":               &s.needed,
		"told":                 &s.confirmations,
		"asked for nacks":      &c.detector.probe.nacks,
		"a helper's nack":      &c.detector.probe.helpers[0].nacked,
		"a helper's word":      &c.detector.probe.helpers[0].acked,
		"when a nack is due":   &c.relays.list[0].nackAt,
		"when nacks are sent":  &c.timers.tasks[TimerNack].due,
		"the event for nacks":  &c.timers.tasks[TimerNack].token,
		"Config.MaxSuspicion":  &c.cfg.MaxSuspicion,
		"Config.Confirmations": &c.cfg.Confirmations,
		"Config.MaxHealth":     &c.cfg.MaxHealth,
		"Config.DeafLimit":     &c.cfg.DeafLimit,
	} {
		before := c.Hash()
		v := reflect.ValueOf(value).Elem()
		was := reflect.New(v.Type()).Elem()
		was.Set(v)
		switch {
		case v.Kind() == reflect.Bool:
			v.SetBool(!v.Bool())
		case v.CanInt():
			v.SetInt(v.Int() + 1)
		default:
			v.SetUint(v.Uint() + 1)
		}
		if c.Hash() == before {
			t.Errorf("%s is not in the hash", name)
		}
		v.Set(was)
		if c.Hash() != before {
			t.Errorf("%s: the hash is another although the state is the same", name)
		}
	}
}

func TestHashTakesIdentitiesThatArePointers(t *testing.T) {
	hash := func(life int) uint64 { return hashValue(0, reflect.ValueOf([MaxAccusers]*who{{"b", life}})) }
	first := hash(1)
	equal(t, "same hash for the same and for another identity", [...]bool{first == hash(1), first == hash(2)}, [...]bool{true, false})
}
