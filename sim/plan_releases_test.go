package sim

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func readReleased(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func fromJSON[T any](t *testing.T, text string) (v T) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

// leaves adds all plain values of decoded JSON to a map, by their paths.
func leaves(all map[string]any, path string, v any) map[string]any {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			leaves(all, path+"."+key, value)
		}
	case []any:
		for i, value := range v {
			leaves(all, fmt.Sprint(path, ".", i), value)
		}
	default:
		all[path] = v
	}
	return all
}

// wantWhole checks that each value of a file is unchanged after it was loaded as a T and saved.
func wantWhole[T any](t *testing.T, text string) {
	t.Helper()
	saved, err := json.Marshal(fromJSON[T](t, text))
	if err != nil {
		t.Fatal(err)
	}
	got := leaves(map[string]any{}, "", fromJSON[any](t, string(saved)))
	text = strings.NewReplacer(`"Core":`, `"Healed":`, `"Kind":"twin"`, `"Kind":"duplicate-address"`).Replace(text)
	wanted := leaves(map[string]any{}, "", fromJSON[any](t, text))
	for path, kind := range wanted {
		if fault, isKind := strings.CutSuffix(path, ".Kind"); isKind && kind == "downgrade" {
			wanted[path] = string(FaultRestart)
			delete(wanted, fault+".For") // TestSavedDowngradeRunsAsRestarts checks what becomes of it.
		}
	}
	for path, want := range wanted {
		if got[path] != want && !strings.Contains(path, ".Config.Rules.") {
			t.Errorf("%s is %v, want %v", path, got[path], want)
		}
	}
}

func TestReleasedPlansLoadWhole(t *testing.T) {
	files, _ := filepath.Glob("testdata/releases/*/*.json*")
	if len(files) == 0 {
		t.Fatal("no files")
	}
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			if filepath.Ext(file) == ".json" {
				wantWhole[Bug](t, readReleased(t, file))
				return
			}
			for line := range strings.Lines(readReleased(t, file)) {
				wantWhole[Plan](t, line)
				for _, f := range fromJSON[Plan](t, line).Faults {
					if _, known := faultEffects[f.Kind]; !known && f.Kind != "damage" {
						t.Errorf("fault %q cannot run", f.Kind)
					}
				}
			}
		})
	}
}

func TestReleasedPlansRunOrNameWhatCannot(t *testing.T) {
	for name, want := range map[string]string{
		"queue-outlives-its-link":   "",
		"relay-that-made-way":       `this version cannot run rule "SilentRelay"`, // in a fault
		"doubt-of-a-former-process": `this version cannot run rule "SilentPing", rule "SilentSuspicion"`,
	} {
		r := fromJSON[Bug](t, readReleased(t, "testdata/releases/b2bd704/"+name+".json")).Plan.Run(nil)
		if r.Invalid != want || len(r.Violations) > 0 {
			t.Errorf("%s: invalid %q, want %q; violations %v", name, r.Invalid, want, r.Violations)
		}
	}
	p := fromJSON[Plan](t, `{"Nodes":2,"Wire":"foca","Config":{"Rules":{"FinalDown":true}},
		"Faults":[{"Kind":"damage"},{"Kind":"flood of frogs"},{"Kind":"damage"}]}`)
	if got := p.Run(nil).Invalid; got != `this version cannot run fault "damage", fault "flood of frogs"` {
		t.Errorf("invalid: %q", got)
	}
}
