package repository

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// service is a program with a member in it. README.md and the documentation of the
// package show its body.
func service() {
	// shown from here
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{
		Bind:    "127.0.0.1:7950",
		Seeds:   []string{"127.0.0.1:7946"},
		Cluster: "default",                    // the name that agents use
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // needed beyond loopback
		Log:     slog.Default(),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	for event := range node.Watch(ctx) {
		fmt.Println(event.Kind, event.Member)
	}
	node.Leave(context.Background()) // the others see a clean shutdown, not a crash
	// to here
}

var _ = service

// between returns what stands between two lines of a file, without an indent.
func between(t *testing.T, file, from, to, indent string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), from+"\n")
	block, _, ended := strings.Cut(rest, to+"\n")
	if !found || !ended {
		t.Fatalf("%s has nothing between %q and %q", file, from, to)
	}
	return strings.TrimSpace(strings.ReplaceAll("\n"+block, "\n"+indent, "\n"))
}

func TestCodeOfTheDocumentationCompiles(t *testing.T) {
	t.Chdir(root)
	want := between(t, "test/repository/docs_test.go", "\t// shown from here", "\t// to here", "\t")
	if got := between(t, "README.md", "```go", "```", ""); got != want {
		t.Errorf("README.md shows\n%s\nwant\n%s", got, want)
	}
	text, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	if want = "\n//\t" + strings.ReplaceAll(want, "\n", "\n//\t") + "\n"; !strings.Contains(string(text), want) {
		t.Errorf("doc.go does not show%s", want)
	}
}

// TestCodeOfTheGuideIsThatOfTheExamples, which are compiled and tested.
func TestCodeOfTheGuideIsThatOfTheExamples(t *testing.T) {
	t.Chdir(root)
	flat := func(text string) string { // without indents
		lines := strings.Split(text, "\n")
		for i := range lines {
			lines[i] = strings.TrimSpace(lines[i])
		}
		return strings.Join(lines, "\n")
	}
	paths, err := filepath.Glob("examples/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return flat(string(text))
	}
	examples := read("foca/settings_test.go") + read("prom/example_test.go") + read("client/example_test.go") + read("leader/example_test.go") +
		read("selkiehttp/example_test.go") + read("presence/example_test.go") + read("keyed/example_test.go")
	for _, path := range paths {
		examples += read(path)
	}
	pages, err := filepath.Glob("docs/library/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatal("found no guide of the library:", err)
	}
	if table := strings.Split(read("README.md"), "```go\n")[2]; !strings.Contains(examples, strings.Split(table, "```")[0]) {
		t.Error("no example has the README's code of a table")
	}
	for _, page := range append(pages, "docs/migrate/foca.md", "docs/migrate/serf-library.md") {
		blocks := strings.Split(read(page), "```go\n")[1:]
		for _, block := range blocks {
			if code, _, _ := strings.Cut(block, "```"); !strings.Contains(examples, code) {
				t.Errorf("no example has this code of %s:\n%s", page, code)
			}
		}
		if len(blocks) == 0 {
			t.Errorf("%s has no code", page)
		}
	}
}

func TestConceptsExplainEveryKindOfEvent(t *testing.T) {
	page := string(read(t, "docs/concepts.md"))
	for k := selkie.EventKind(0); new(selkie.EventKind).UnmarshalText([]byte(k.String())) == nil; k++ {
		if !regexp.MustCompile("(?m)^\\| [^|]*`" + k.String() + "`").MatchString(page) {
			t.Errorf("docs/concepts.md has no row for the event %s", k)
		}
	}
}

func TestReferenceExplainsEveryProblemAndAlert(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/reference/problems.md")
	if err != nil {
		t.Fatal(err)
	}
	rules, err := os.ReadFile("deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`\bSelkie[A-Z]\w+`).FindAllString(string(rules), -1)
	if len(names) == 0 {
		t.Error("found no alert")
	}
	for _, kind := range selkie.ProblemKinds() {
		names = append(names, string(kind))
	}
	for _, name := range names {
		if !strings.Contains(string(page), "\n| `"+name+"` |") {
			t.Errorf("docs/reference/problems.md has no row for %s", name)
		}
	}
}

// TestDocumentsNameWhatThereIs looks for each drop in the protocol, for each message in
// the formats, and for each setting in the tables of settings.
func TestDocumentsNameWhatThereIs(t *testing.T) {
	t.Chdir(root)
	names := make(map[string][]string)
	add := func(document, format string, args ...any) {
		names[document] = append(names[document], fmt.Sprintf(format, args...))
	}
	for d := range swim.Drop(swim.NumDrops) {
		add("docs/internals/protocol.md", "\n| `%s` |", d.String())
	}
	for m := range swim.Message(1 << 4) {
		if m.Valid() {
			add("docs/internals/wire.md", "\n| %v | %d |", m, m)
		}
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[swim.Config]()) {
		add("docs/internals/presets.md", "`%s`", field.Name)
	}
	for document, names := range names {
		text, err := os.ReadFile(document)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if !strings.Contains(string(text), name) {
				t.Errorf("%s does not have %q", document, strings.TrimSpace(name))
			}
		}
	}
}

// The tables of the presets, line by line.
func TestDocumentsHaveThePresets(t *testing.T) {
	text := string(read(t, "docs/agent/tuning.md")) + string(read(t, "docs/internals/presets.md"))
	presets := []swim.Config{swim.LAN(1), swim.WAN(1), swim.Local()}
	row := func(name string, value func(swim.Config) string) {
		want := "| `" + name + "`"
		for _, c := range presets {
			want += " | " + value(c)
		}
		if !strings.Contains(text, want+" |\n") {
			t.Errorf("neither docs/agent/tuning.md nor docs/internals/presets.md has the line\n%s |", want)
		}
	}
	task := func(task swim.Task) string {
		if task.Every == swim.Off {
			return "off"
		}
		return fmt.Sprintf("%d every %s", task.Num, duration(task.Every))
	}
	row("Period", func(c swim.Config) string { return duration(c.Period) })
	row("RoundTrip", func(c swim.Config) string { return duration(c.RoundTrip) })
	count := func(n int) string {
		if n == swim.Off {
			return "off"
		}
		return fmt.Sprint(n)
	}
	row("IndirectProbes", func(c swim.Config) string { return count(c.IndirectProbes) })
	row("Gossip", func(c swim.Config) string { return task(c.Gossip) })
	row("Announce", func(c swim.Config) string { return task(c.Announce) })
	row("AnnounceDown", func(c swim.Config) string { return task(c.AnnounceDown) })
	row("SuspicionFactor", func(c swim.Config) string { return count(c.SuspicionFactor) })
	row("MaxSuspicion", func(c swim.Config) string { return count(c.MaxSuspicion) })
	row("Confirmations", func(c swim.Config) string { return count(c.Confirmations) })
	row("LongestPause", func(c swim.Config) string { return duration(c.LongestPause) })
	row("RestartGrace", func(c swim.Config) string { return duration(c.RestartGrace) })
	row("MaxHealth", func(c swim.Config) string { return count(c.MaxHealth) })
	row("LeaveTimeout", func(c swim.Config) string { return duration(c.LeaveTimeout) })
	row("StallLimit", func(c swim.Config) string { return duration(c.StallLimit) })
	row("DeafLimit", func(c swim.Config) string { return duration(c.DeafLimit) })
}

// duration writes a duration as the tables do: "500 ms", "1.5 s".
func duration(d time.Duration) string {
	switch {
	case d == swim.Off:
		return "off"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	default:
		return fmt.Sprintf("%v s", d.Seconds())
	}
}
