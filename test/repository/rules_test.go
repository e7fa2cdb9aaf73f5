package repository

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestEveryRuleIsNamedByATest looks for the rules of docs/internals/protocol.md in the comments of tests,
// such as
//
//	// Rule 4.2: ...
//	// Rules 4.6-4.8 and 5.1.
//
// and for the same behind a # in transcripts. It cannot tell whether the test checks the rule
// that it names; the reader can. The code that decides a rule names it, too.
// Other comments and documents must name rules that exist.
func TestEveryRuleIsNamedByATest(t *testing.T) {
	rules := listed(t, string(read(t, "docs/internals/protocol.md")))
	tested, decided := make(map[string]bool), make(map[string]bool)
	check := func(path, text string, test bool) {
		for _, rule := range rulesIn(text) {
			if !slices.Contains(rules, rule) {
				t.Errorf("%s names rule %s, which docs/internals/protocol.md does not have", path, rule)
			}
			tested[rule] = tested[rule] || test
			decided[rule] = decided[rule] || !test && strings.HasPrefix(path, "swim/")
		}
	}
	for _, ending := range []string{".go", ".txt", ".md"} {
		for _, s := range sources(t, ending) {
			test := strings.HasSuffix(s.path, "_test.go") || strings.HasPrefix(s.path, "swim/testdata/")
			if strings.HasPrefix(s.path, "test/repository/") {
				continue // which only speaks of how rules are named
			}
			for _, comment := range comments(s) {
				check(s.path, comment, test)
			}
		}
	}
	for _, rule := range rules {
		if !tested[rule] {
			t.Errorf("no test names rule %s", rule)
		}
		if !decided[rule] {
			t.Errorf("no code in swim names rule %s", rule)
		}
	}
}

var listedRule = regexp.MustCompile(`(?m)^\*\*(\d+)\.(\d+)\*\* `)

// listed returns the rules of a document, which must stand there once each and in order.
func listed(t *testing.T, text string) (rules []string) {
	part, number := 0, 0
	for _, match := range listedRule.FindAllStringSubmatch(text, -1) {
		if match[2] == "1" {
			part, number = part+1, 0
		}
		number++
		rule := match[1] + "." + match[2]
		if want := fmt.Sprintf("%d.%d", part, number); rule != want {
			t.Errorf("docs/internals/protocol.md has rule %s where %s should be", rule, want)
		}
		rules = append(rules, rule)
	}
	return rules
}

// comments returns the comments of a Go file, the lines of a transcript that begin with #, or a
// whole document. Consecutive lines are one.
func comments(s source) []string {
	if s.ast != nil {
		var all []string
		for _, group := range s.ast.Comments {
			all = append(all, strings.ReplaceAll(group.Text(), "\n", " "))
		}
		return all
	}
	if strings.HasSuffix(s.path, ".md") {
		return []string{string(s.text)}
	}
	var all []string
	var block strings.Builder
	for line := range bytes.Lines(append(bytes.Clone(s.text), '\n')) {
		if text, ok := strings.CutPrefix(string(line), "#"); ok {
			block.WriteString(strings.TrimSpace(text) + " ")
		} else if block.Len() > 0 {
			all = append(all, block.String())
			block.Reset()
		}
	}
	return append(all, block.String())
}

var (
	ruleList  = regexp.MustCompile(`\b[Rr]ules? (\d+\.\d+(?:(?:-|, and |, | and )\d+\.\d+)*)`)
	ruleRange = regexp.MustCompile(`(\d+)\.(\d+)(?:-\d+\.(\d+))?`)
)

// rulesIn returns the rules that a text names.
func rulesIn(text string) []string {
	found := make(map[string]bool)
	for _, list := range ruleList.FindAllStringSubmatch(text, -1) {
		for _, match := range ruleRange.FindAllStringSubmatch(list[1], -1) {
			first, _ := strconv.Atoi(match[2])
			last := first
			if match[3] != "" {
				last, _ = strconv.Atoi(match[3])
			}
			for n := first; n <= last; n++ {
				found[fmt.Sprintf("%s.%d", match[1], n)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func TestRulesAreFoundWhereverTheyAreNamed(t *testing.T) {
	for comment, want := range map[string]string{
		"Rule 4.2.":                         "4.2",
		"Rules 3.1-3.3.":                    "3.1 3.2 3.3",
		"Rules 4.6-4.8, 1.2, and 9.1.":      "1.2 4.6 4.7 4.8 9.1",
		"Whatever (rule 8.10) says.":        "8.10",
		"SWIM, section 4.2, with 42 nodes.": "",
		"Overrule 5.1, version 4.2.":        "",
	} {
		if got := strings.Join(rulesIn(comment), " "); got != want {
			t.Errorf("%q names %q, want %q", comment, got, want)
		}
	}
	for _, s := range []source{
		parse(t, "a_test.go", "package a\n\n// Rules 1.1,\n// 1.2 and 1.3.\nvar a = \"rule 1.4\" // Rule 1.5.\n"),
		parse(t, "a.txt", "# rules 1.1,\n# 1.2 and 1.3\n----\nrule 1.4\n# rule 1.5"),
	} {
		if got := rulesIn(strings.Join(comments(s), ". ")); strings.Join(got, " ") != "1.1 1.2 1.3 1.5" {
			t.Errorf("%s names %v, want 1.1 1.2 1.3 1.5", s.path, got)
		}
	}
}

// A promise of docs/internals/simulation.md is checked either inside of swim or by the oracle of sim.
func TestNoPromiseIsCheckedTwice(t *testing.T) {
	report := regexp.MustCompile(`\b(?:violation|violated|broken)\("([SL]\d+)"`)
	rooms := make(map[string]string)
	for _, s := range sources(t, ".go") {
		for _, match := range report.FindAllStringSubmatch(string(s.text), -1) {
			if other, ok := rooms[match[1]]; ok && other != s.room() {
				t.Errorf("%s is checked in %s and in %s", match[1], other, s.path)
			}
			rooms[match[1]] = s.room()
		}
	}
	if len(rooms) == 0 {
		t.Error("found no check")
	}
}
