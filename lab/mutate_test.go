package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/mutate"
)

var someMutants = []mutate.Mutant{{Number: 1, Name: "one"}, {Number: 2, Name: "two"}, {Number: 3, Name: "three"}, {Number: 4, Name: "four"}}

func TestSurvivorsLowerTheScoreUnlessTheyAreExcused(t *testing.T) {
	var out bytes.Buffer
	a := &app{out: &out}
	excused, err := readSurvivors("# Why\none\n\tIt makes\n\tno difference.\n", ".", someMutants)
	if err != nil || excused["one"] != "It makes no difference." {
		t.Fatal(excused, err)
	}
	caught := []string{"", "tests", "seeds", ""}
	if err := a.judgeMutation(&mutation{least: 66}, someMutants, caught, excused); err != nil {
		t.Error(err)
	}
	if err := a.judgeMutation(&mutation{least: 67}, someMutants, caught, excused); err == nil {
		t.Error("two of three are 67 percent")
	}
	if text := out.String(); !strings.Contains(text, ": four\n") || strings.Contains(text, ": one\n") || !strings.Contains(text, "1 excused, 1 survived: 67 % caught") {
		t.Error(text)
	}
}

func TestExcuseForWhatIsGoneIsFound(t *testing.T) {
	if _, err := readSurvivors("five\n\tIt is gone.\n", ".", someMutants); err == nil {
		t.Error("nobody noticed")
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
