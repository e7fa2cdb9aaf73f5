package mutate

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestEveryBugFitsTheCode(t *testing.T) {
	for _, b := range Bugs() {
		for _, h := range b.hunks {
			source, err := os.ReadFile(filepath.Join("..", "..", "..", h.file))
			if err != nil {
				t.Errorf("bug %s: %v", b.Name, err)
				continue
			}
			if _, err := mutate(h.file, string(source), []Bug{b}); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestEveryBugOfRelaysFitsTheCode(t *testing.T) {
	if _, err := OverlayOf("relaybugs.txt", filepath.Join("..", "..", ".."), t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestEveryBugOfLeasesFitsTheCode(t *testing.T) {
	if _, err := OverlayOf("leasebugs.txt", filepath.Join("..", "..", ".."), t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestEveryBugOfTablesFitsTheCode(t *testing.T) {
	if _, err := OverlayOf("tablebugs.txt", filepath.Join("..", "..", ".."), t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestEveryBugOfTheNodeFitsTheCode(t *testing.T) {
	_, err := OverlayOf("nodebugs.txt", filepath.Join("..", "..", ".."), t.TempDir())
	if err != nil {
		t.Error(err)
	}
}

func TestEveryPartFitsTheCode(t *testing.T) {
	if _, err := SwitchOverlay(filepath.Join("..", "..", ".."), t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestEveryBugIsDescribed(t *testing.T) {
	names := make(map[string]bool)
	for _, b := range Bugs() {
		if names[b.Name] || !regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`).MatchString(b.Name) {
			t.Errorf("number %d has the name %q", b.Number, b.Name)
		}
		names[b.Name] = true
		if !regexp.MustCompile(`^[A-Z].*\.$`).MatchString(b.Does) {
			t.Errorf("%s: %q is no sentence", b.Name, b.Does)
		}
		if len(b.Breaks) == 0 {
			t.Errorf("%s breaks nothing", b.Name)
		}
		for _, promise := range b.Breaks {
			if !regexp.MustCompile(`^[SLDF][1-9][0-9]?$`).MatchString(promise) {
				t.Errorf("%s breaks %q", b.Name, promise)
			}
		}
	}
}

const sum = `package p

func add(a, b int) int {
	return a + b
}

func none() {}
`

const subtract = `# A group

subtract: S1 L2
It subtracts.
--- p.go
 func add(a, b int) int {
-	return a + b
+	return a - b
`

func TestFunctionChoosesItsBodyByWhatIsPlanted(t *testing.T) {
	got, err := mutate("p.go", sum, read(subtract))
	want := `package p; import "github.com/selkie-go/selkie/internal/dev/mutate"

func add(a, b int) int {if mutate.Planted(1) {
//line p.go with subtract:3

	return a - b
} else {
//line p.go:3

	return a + b
}}

func none() {}
`
	if err != nil || got != want {
		t.Errorf("%v:\n%s", err, got)
	}
}

func TestBugThatDoesNotFitIsNamed(t *testing.T) {
	for _, test := range []struct{ name, source, patch, want string }{
		{"other code", strings.ReplaceAll(sum, "a + b", "b + a"), subtract, "has them 0 times"},
		{"the same code twice", sum + "\n" + sum[len("package p\n\n"):], subtract, "has them 2 times"},
		{"no function", sum, "subtract: S1\nIt subtracts.\n--- p.go\n-func add(a, b int) int {\n+func add(a, b uint) int {\n", "more than the bodies"},
		{"a function less", sum, "subtract: S1\nIt subtracts.\n--- p.go\n-func none() {}\n", "more than the bodies"},
		{"no Go", sum, "subtract: S1\nIt subtracts.\n--- p.go\n-\treturn a + b\n+\treturn a -\n", "expected operand"},
	} {
		_, err := mutate("p.go", test.source, read(test.patch))
		if err == nil || !strings.Contains(err.Error(), "bug subtract no longer fits p.go") || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

func TestEveryBugOfTheNodesPartsFitsTheCode(t *testing.T) {
	for _, list := range []string{"replicationbugs.txt", "joiningbugs.txt", "deliverybugs.txt"} {
		_, err := OverlayOf(list, filepath.Join("..", "..", ".."), t.TempDir())
		if err != nil {
			t.Error(err)
		}
	}
}
