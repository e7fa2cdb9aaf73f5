package codec

import (
	jsonv1 "encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// These are the named types of the random ones, because package reflect cannot make any.
type (
	Text    string
	Bytes   []byte
	Octet   uint8
	Plain   struct{ A, Z int }
	Private struct {
		A      int
		secret int
	}
	Stamped struct {
		time.Time
		A int
	}
	List struct{ Rest []List }
	// A Boxed has methods that need an address. Without one, it is written as an object.
	Boxed struct{ Number int }
)

func (b *Boxed) MarshalText() ([]byte, error) { return fmt.Append(nil, b.Number), nil }

func (b *Boxed) UnmarshalText(text []byte) error {
	_, err := fmt.Sscan(string(text), &b.Number)
	return err
}

func typesOf(values ...any) (types []reflect.Type) {
	for _, v := range values {
		types = append(types, reflect.TypeOf(v))
	}
	return types
}

var (
	keyTypes  = typesOf("", Text(""), 0, int8(0), uint64(0), time.Second, netip.Addr{}, time.Time{})
	goodTypes = slices.Concat(keyTypes, typesOf(false, byte(0), Octet(0), float32(0), 0.0, Bytes{}, []byte{}, Plain{}, List{}, Boxed{}))
	badTypes  = append(typesOf(Private{}, Stamped{}, 1i), reflect.TypeFor[any]())
)

// A generator draws types and values. It knows nothing of the rules by which they are refused.
type generator struct{ *rand.Rand }

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g generator) newType(depth int) reflect.Type {
	switch {
	case g.oneIn(30):
		return pick(g, badTypes...)
	case depth == 0 || g.oneIn(5):
		return pick(g, goodTypes...)
	}
	switch g.IntN(7) {
	case 0:
		return reflect.PointerTo(g.newType(depth - 1))
	case 1:
		return reflect.SliceOf(g.newType(depth - 1))
	case 2:
		return reflect.ArrayOf(g.IntN(3), g.newType(depth-1))
	case 3:
		return reflect.MapOf(pick(g, keyTypes...), g.newType(depth-1))
	}
	return g.newStruct(depth)
}

func (g generator) newStruct(depth int) reflect.Type {
	var fields []reflect.StructField
	for _, name := range []string{"A", "Ab", "AB", "C"} {
		f := reflect.StructField{Name: name, Type: g.newType(depth - 1)}
		if g.oneIn(3) {
			f.Tag = reflect.StructTag(fmt.Sprintf("json:%q", pick(g, "-", "a", "C", ",omitempty", ",omitzero", ",string")))
		}
		if g.oneIn(2) {
			fields = append(fields, f)
		}
	}
	if g.oneIn(4) {
		fields = append(fields, reflect.StructField{Name: "Plain", Anonymous: true, Type: pick(g, typesOf(Plain{}, &Plain{})...)})
	}
	return reflect.StructOf(fields)
}

// special returns a value for the types that package reflect cannot fill, or nil.
func (g generator) special(t reflect.Type) any {
	switch t {
	case reflect.TypeFor[time.Time]():
		return time.Unix(g.Int64N(1<<33), g.Int64N(1e9)).UTC()
	case reflect.TypeFor[netip.Addr]():
		return pick(g, netip.Addr{}, netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("fe80::1%eth0"))
	case reflect.TypeFor[Private]():
		return Private{A: 1, secret: 2}
	case reflect.TypeFor[Boxed]():
		return Boxed{g.Int()}
	case reflect.TypeFor[any]():
		return g.Int64()
	case reflect.TypeFor[complex128]():
		return 1i
	}
	return nil
}

func (g generator) newValue(t reflect.Type, depth int) reflect.Value {
	v := reflect.New(t).Elem()
	switch special := g.special(t); {
	case depth == 0 || g.oneIn(8):
	case special != nil:
		v.Set(reflect.ValueOf(special))
	case v.CanInt():
		v.SetInt(pick(g, -1, math.MinInt64, math.MaxInt64, g.Int64()))
	case v.CanUint():
		v.SetUint(pick(g, math.MaxUint64, g.Uint64()))
	case v.CanFloat():
		v.SetFloat(pick(g, 0.1, 1e21, math.SmallestNonzeroFloat64, math.NaN(), g.NormFloat64(), math.Float64frombits(g.Uint64())))
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString(pick(g, "a", "A", "null", "<é>&", "\"\\\x00\n", "\u2028\U0001f9ad", "\ufffd", "\xff"))
	default:
		g.fill(v, depth-1)
	}
	return v
}

// fill gives content to a value that consists of others.
func (g generator) fill(v reflect.Value, depth int) {
	switch t, size := v.Type(), g.IntN(3); t.Kind() {
	case reflect.Pointer:
		v.Set(g.newValue(t.Elem(), depth).Addr())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, size, size))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			v.Index(i).Set(g.newValue(t.Elem(), depth))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range size {
			v.SetMapIndex(g.newValue(t.Key(), depth), g.newValue(t.Elem(), depth))
		}
	case reflect.Struct:
		for f, target := range v.Fields() {
			if value := g.newValue(f.Type, depth); !asksForLoss(f.Tag.Get("json"), value) {
				target.Set(value)
			}
		}
	}
}

// asksForLoss reports whether a tag tells JSON to leave a value out. Such a field stays zero.
func asksForLoss(tag string, v reflect.Value) bool {
	switch tag {
	case ",omitempty":
		return (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
	case ",omitzero":
		moment, _ := reflect.TypeAssert[*time.Time](v)
		return moment != nil && moment.IsZero()
	}
	return tag == "-"
}

func TestRandomValuesComeBackOrAreRefused(t *testing.T) {
	const valuesPerType = 5
	seeds := long.Pick(500, 20_000)
	var refusedTypes, refusedValues, kept int
	for seed := range seeds {
		g := generator{rand.New(rand.NewPCG(uint64(seed), 0))}
		typ := g.newType(3)
		if describe(typ).err != nil {
			refusedTypes++
			continue
		}
		for range valuesPerType {
			value := g.newValue(typ, 6)
			encoded, err := encodeOther(value.Addr().Interface())
			if err != nil {
				refusedValues++
				continue
			}
			kept++
			if err := exchange(value, encoded); err != nil {
				t.Fatalf("seed %d, type %v: %v", seed, typ, err)
			}
		}
	}
	t.Logf("%d of %d types and %d values were refused, and %d values came back", refusedTypes, seeds, refusedValues, kept)
	// Refusing everything would keep the promise too.
	if refusedTypes == 0 || refusedValues == 0 || kept < seeds*valuesPerType/2 {
		t.Error("the refusals are too few or too many")
	}
}

// exchange reads an encoded value. If that is JSON, it also lets package encoding/json, which
// release 0.13 uses, read and write it.
func exchange(value reflect.Value, encoded []byte) error {
	read := func(what string, encoded []byte, decode func([]byte, any) error) error {
		got := reflect.New(value.Type())
		err := decode(encoded, got.Interface())
		if err != nil || !reflect.DeepEqual(got.Elem().Interface(), value.Interface()) {
			return fmt.Errorf("%s, %q gives %#v and the error %v, want %#v", what, encoded, got.Elem(), err, value)
		}
		return nil
	}
	_, isBinary := reflect.TypeAssert[binaryValue](value.Addr())
	if err := read("within this release", encoded, decodeOther); err != nil || isBinary || describe(value.Type()).isBinaryPointer {
		return err
	}
	if err := read("in encoding/json", encoded, jsonv1.Unmarshal); err != nil {
		return err
	}
	theirs, err := jsonv1.Marshal(value.Addr().Interface())
	if err != nil {
		return err
	}
	return read("from encoding/json", theirs, decodeOther)
}
