package swim

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// allocateAll gives memory to every nil slice, map and pointer in a value.
func allocateAll(v reflect.Value) {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // so that unexported fields can be set
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			allocateAll(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		for i := range v.Len() {
			allocateAll(v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
			allocateAll(v.Elem())
		}
	}
}

// sharedMemory returns the paths at which two values refer to the same memory.
func sharedMemory(path string, a, b reflect.Value) (found []string) {
	kind := a.Kind()
	if (kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice) && a.Pointer() == b.Pointer() {
		return []string{path}
	}
	switch kind {
	case reflect.Struct:
		for i := range a.NumField() {
			found = append(found, sharedMemory(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))...)
		}
	case reflect.Slice, reflect.Array:
		for i := range b.Len() {
			x, y := a.Index(i), b.Index(i)
			if x.Kind() == reflect.Pointer && x.Pointer() != y.Pointer() {
				x, y = x.Elem(), y.Elem()
			}
			found = append(found, sharedMemory(path+"[]", x, y)...)
		}
	}
	return found
}

func TestCloneSharesNoMemory(t *testing.T) {
	c := newTestCore(t, Config{}, "a").Core
	allocateAll(reflect.ValueOf(c).Elem())
	clone := c.Clone(rand.New(rand.NewPCG(1, 2)))
	for _, path := range sharedMemory("Core", reflect.ValueOf(c).Elem(), reflect.ValueOf(clone).Elem()) {
		t.Errorf("%s is shared: add it to unshare or reconnect in deprecated.go", path)
	}
	equal(t, "hash", clone.Hash(), c.Hash())
}

func TestClusterOfClonesActsLikeTheOriginal(t *testing.T) {
	transcript := func(cloned bool) string {
		var trace strings.Builder
		c := newCluster(t, Config{}, "a", "b", "c", "d", "e", "f")
		c.form()
		c.trace, c.loss = &trace, 0.3
		for step := range 300 {
			c.node("f").paused = step > 50 && step < 200
			c.do("a", func(core *Core[who, string], rt Runtime[who]) error {
				_, err := core.AddBroadcast(fmt.Appendf(nil, "k=%d", step/10), rt)
				return err
			})
			for _, n := range c.nodes {
				if original := n.core; cloned {
					n.core = original.Clone(original.rnd)
					*original = Core[who, string]{}
				}
				n.watch()
			}
			c.run(170 * time.Millisecond)
		}
		return trace.String()
	}
	want := transcript(false)
	equal(t, "a member was down", strings.Contains(want, "down"), true)
	equal(t, "same transcript", transcript(true) == want, true)
}

func TestStateInJSONIsAWordOrANumber(t *testing.T) {
	var got map[State]State
	if err := json.Unmarshal([]byte(`{"0":3,"suspect":"down","2":null,"3":"\u006ceft"}`), &got); err != nil {
		t.Fatal(err)
	}
	equal(t, "states", fmt.Sprint(got), "map[alive:left suspect:down down:alive left:left]")
	for _, bad := range []string{`4`, `256`, `-1`, `1.5`, `""`, `"null"`, `"gone"`, `true`, `[]`} {
		if json.Unmarshal([]byte(bad), new(State)) == nil {
			t.Errorf("%s was read as a state", bad)
		}
	}
}

func TestSettledDigestIsSentAsStable(t *testing.T) {
	c := newTestCore(t, Config{}, "a")
	p := Packet[who]{Header: Header[who]{Src: who{"a", 1}, Dst: who{"b", 1}, Message: MessagePing, Digest: Digest{Members: 1, Settled: true}}}
	if err := names.Parse(c.encode(&p), &p); err != nil {
		t.Fatal(err)
	}
	equal(t, "digest", p.Header.Digest, Digest{Members: 1, Stable: true})
}

func TestGuardMustBeToldOfANewMember(t *testing.T) {
	for _, told := range []bool{true, false} {
		c := newTestCore(t, Config{}, "a")
		g := NewGuard(c.Core)
		c.know(claim("b", 1, Alive, 0), claim("b", 1, Alive, 0))
		for _, n := range c.out.Notifications {
			if told {
				g.Told(n)
			}
		}
		equal(t, "the check passes", g.CheckAll() == nil, told)
		equal(t, "repeated records", c.Stats().Drops[DropOldNews], 1)
	}
}

func TestUnconfirmedVerdictIsAlsoCalledLone(t *testing.T) {
	c := newTestCore(t, Config{}, "a", "b")
	for end := c.now.Add(time.Minute); c.now < end; c.now = c.now.Add(10 * time.Millisecond) {
		for event := range c.out.Due() {
			g := NewGuard(c.Core)
			c.HandleTimer(event, g.Watch(c.out))
			equal(t, "check", g.CheckAll(), nil)
			if c.Stats().Lone == 0 {
				continue
			}
			equal(t, "verdicts", c.Stats().LoneVerdicts, 1)
			equal(t, "becomes lone", g.Changes()[0].LoneNow && !g.Changes()[0].LoneBefore, true)
			c.Apply(slices.Values([]Update[who]{claim("b", 1, Alive, 1)}), false, g.Watch(c.out))
			equal(t, "check", g.CheckAll(), nil)
			equal(t, "was lone", g.Changes()[0].LoneBefore && !g.Changes()[0].LoneNow, true)
			return
		}
	}
	t.Fatal("no member became lone")
}
