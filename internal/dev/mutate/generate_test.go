package mutate

import (
	"slices"
	"strings"
	"testing"
)

const compare = `package p

const limit = 3 < 4

func f(a, b int) bool {
	g(a == b)
	if a < b && b >= 2 {
		panic("b")
	}
	return a > b || b != 0
}
`

func TestGeneratedMutantsAreOneChangeEach(t *testing.T) {
	g := generator{file: "p.go", source: compare, seen: map[string]int{}}
	got, err := g.generate()
	want := `package p; import "github.com/selkie-go/selkie/internal/dev/mutate"

const limit = 3 < 4

func f(a, b int) bool {
	if !mutate.Planted(1) { g(((a == b) != mutate.Planted(2))) }
	if (mutate.Less(5, a , b) || mutate.Planted(3)) && (!mutate.Less(6, b , 2) || mutate.Planted(4)) {
		panic("b")
	}
	return (!mutate.AtMost(9, a , b) && !mutate.Planted(7)) || (((b != 0) != mutate.Planted(10)) && !mutate.Planted(8))
}
`
	if err != nil || got != want {
		t.Errorf("%v:\n%s", err, got)
	}
	var names []string
	for _, m := range g.all {
		names = append(names, strings.TrimPrefix(m.Name, "p.go f: "))
	}
	if !slices.Equal(names, []string{
		"without g(a == b)", "not a == b", "without a < b in a < b && b >= 2", "without b >= 2 in a < b && b >= 2",
		"off by one: a < b", "off by one: b >= 2", "without a > b in a > b || b != 0", "without b != 0 in a > b || b != 0",
		"off by one: a > b", "not b != 0",
	}) {
		t.Errorf("%q", names)
	}
}

func TestMutantsWithTheSameChangeHaveNamesOfTheirOwn(t *testing.T) {
	g := generator{file: "p.go", source: "package p\n\nfunc f() {\n\tf()\n\tf()\n}\n", seen: map[string]int{}}
	if _, err := g.generate(); err != nil || len(g.all) != 2 || g.all[1].Name != "p.go f: without f() (2)" || g.all[1].Line != 5 {
		t.Errorf("%v: %+v", err, g.all)
	}
}
