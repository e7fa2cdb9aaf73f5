package main

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

var someMutants = []mutate.Mutant{{Number: 1, Name: "one"}, {Number: 2, Name: "two"}, {Number: 3, Name: "three"}, {Number: 4, Name: "four"}}

func TestOnlyEquivalentSurvivorsDoNotCount(t *testing.T) {
	explained, err := readSurvivors("# Why\n"+sectionEquivalent+"\none\ntwo\n\tIt makes\n\tno difference.\n"+sectionSurvives+"\nthree\n\tIt is rare.\n", someMutants)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	a := &app{out: &out}
	caught := []string{"", "tests", "", ""}
	if err := a.judgeMutation(&mutation{least: 33}, someMutants, caught, explained); err != nil {
		t.Error(err)
	}
	want := `caught although it is listed, line 0: two
survived with a reason, line 0: three
survived, line 0: four
4 mutants, 1 not counted: 1 caught by tests, 0 by seeds, 1 survived with a reason, 1 without: 33.3 % caught
`
	if out.String() != want {
		t.Error(out.String())
	}
	if err := a.judgeMutation(&mutation{least: 34}, someMutants, caught, explained); err == nil {
		t.Error("one of three is less than 34 percent")
	}
	again := mutation{again: survivorsIn(want)}
	if got := again.choose(someMutants); !slices.Equal(got, someMutants[2:]) {
		t.Errorf("a second run has %v", got)
	}
}

func TestMistakesInAListOfSurvivorsAreFound(t *testing.T) {
	for text, want := range map[string]string{
		sectionSurvives + "\nfive\n\tIt is gone.": "does not exist: five",
		sectionSurvives + "\none":                 "no reason: one",
		sectionSurvives + "\none\n\ntwo\n\tWhy.":  "no reason: one",
		sectionSurvives + "\none\none\n\tWhy.":    "listed twice: one",
		"one\n\tWhy.":                             "in no section: one",
	} {
		if _, err := readSurvivors(text, someMutants); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestSampleFollowsFromItsSeed(t *testing.T) {
	drawn := map[int]bool{}
	for first := range uint64(20) {
		m := mutation{sample: 1, first: first}
		x, again := m.choose(someMutants), m.choose(someMutants)
		if len(x) != 1 || x[0] != again[0] {
			t.Fatal(x, again)
		}
		drawn[x[0].Number] = true
	}
	if len(drawn) < 3 {
		t.Errorf("only %v were ever drawn", drawn)
	}
}

func TestSampleDoesNotDependOnOtherMutants(t *testing.T) {
	for first := range uint64(20) {
		m := mutation{sample: 2, first: first}
		want := m.choose(someMutants)
		other := slices.IndexFunc(someMutants, func(x mutate.Mutant) bool { return !slices.Contains(want, x) })
		if got := m.choose(slices.Delete(slices.Clone(someMutants), other, other+1)); !slices.Equal(got, want) {
			t.Errorf("seed %d: %v, but %v without %v", first, want, got, someMutants[other])
		}
	}
}

func TestEveryPartOfANodeHasMutants(t *testing.T) {
	root, targets, err := findTargets(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	sources, err := filepath.Glob(filepath.Join(root, nodeParts, "*", "*.go"))
	if err != nil || len(sources) == 0 {
		t.Fatalf("found %d files of parts: %v", len(sources), err)
	}
	for _, source := range sources {
		part := nodeParts + "/" + filepath.Base(filepath.Dir(source))
		if _, ok := targets[part]; !ok {
			t.Fatalf("%s has no mutants", part)
		}
	}
}
