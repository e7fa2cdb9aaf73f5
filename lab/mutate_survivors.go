package main

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

//go:embed survivors
var survivorFiles embed.FS

// The sections of a file in lab/survivors.
const (
	sectionEquivalent = "[changes nothing observable]"
	sectionSurvives   = "[survives, for this reason]"
)

// readSurvivors returns the section of each name in a file of lab/survivors.
func readSurvivors(text string, all []mutate.Mutant) (map[string]string, error) {
	sections := map[string]string{}
	var section, unexplained string
	var mistakes []string
	for line := range strings.SplitSeq(text+"\n", "\n") {
		switch {
		case strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, "\t"):
			unexplained = ""
		case line == "" || line == sectionEquivalent || line == sectionSurvives:
			if unexplained != "" {
				mistakes = append(mistakes, "has no reason: "+unexplained)
			}
			section, unexplained = cmp.Or(line, section), ""
		case section == "":
			mistakes = append(mistakes, "is in no section: "+line)
		case sections[line] != "":
			mistakes = append(mistakes, "is listed twice: "+line)
		case !slices.ContainsFunc(all, func(x mutate.Mutant) bool { return x.Name == line }):
			mistakes = append(mistakes, "does not exist: "+line)
		default:
			sections[line], unexplained = section, line
		}
	}
	if len(mistakes) > 0 {
		return nil, fail(exitFailed, "a mutant in lab/survivors\n%s", strings.Join(mistakes, "\n"))
	}
	return sections, nil
}

// judgeMutation prints the survivors and the score. Survivors without a reason come last.
func (a *app) judgeMutation(m *mutation, chosen []mutate.Mutant, caught []string, sections map[string]string) error {
	by := map[string][]mutate.Mutant{} // by what caught them, or else by their section
	for i, x := range chosen {
		result := cmp.Or(caught[i], sections[x.Name])
		by[result] = append(by[result], x)
		if caught[i] != "" && sections[x.Name] != "" {
			fmt.Fprintf(a.out, "caught although it is listed, line %d: %s\n", x.Line, x.Name)
		}
	}
	for _, x := range by[sectionSurvives] {
		fmt.Fprintf(a.out, "survived with a reason, line %d: %s\n", x.Line, x.Name)
	}
	for _, x := range by[""] {
		fmt.Fprintf(a.out, "survived, line %d: %s\n", x.Line, x.Name)
	}
	tests, seeds, equivalent := len(by["tests"]), len(by["seeds"]), len(by[sectionEquivalent])
	score := 100 * float64(tests+seeds) / float64(max(len(chosen)-equivalent, 1))
	fmt.Fprintf(a.out, "%d mutants, %d not counted: %d caught by tests, %d by seeds, %d survived with a reason, %d without: %.1f %% caught\n",
		len(chosen), equivalent, tests, seeds, len(by[sectionSurvives]), len(by[""]), score)
	if score < m.least {
		return fail(exitFailed, "%.1f %% of the mutants were caught, and %v %% should be", score, m.least)
	}
	return nil
}

// survivorsIn returns the names of the survivors in an output of judgeMutation.
func survivorsIn(output string) map[string]bool {
	names := map[string]bool{}
	for line := range strings.SplitSeq(output, "\n") {
		if result, name, _ := strings.Cut(line, ": "); strings.HasPrefix(result, "survived") {
			names[name] = true
		}
	}
	return names
}
