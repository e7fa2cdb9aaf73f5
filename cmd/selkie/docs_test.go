package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCommandsAndFlagsInDocumentsExist(t *testing.T) {
	commandLine := regexp.MustCompile("(?m)(?:`|^\\$ |^)selkie ([a-z][^`|#'\"\n]*)(`?)")
	paths, _ := filepath.Glob("../../docs/*.md")
	nested, _ := filepath.Glob("../../docs/*/*.md")
	paths = append(append(paths, nested...), "../../README.md")
	root, checked := new(app).root(), 0
	root.InitDefaultCompletionCmd()
	for _, path := range paths {
		text, _ := os.ReadFile(path)
		for i, part := range strings.Split(string(text), "```") {
			for _, found := range commandLine.FindAllStringSubmatch(part, -1) {
				if i%2 == 0 && found[0][0] != '`' {
					continue // a sentence
				}
				checked++
				c, args, err := root.Find(strings.Fields(found[1]))
				if err != nil || c == root {
					t.Errorf("%s: there is no command %s", path, found[0])
					continue
				}
				c.InitDefaultHelpFlag()
				for _, arg := range args {
					if arg == "--" {
						break // the rest belongs to another program
					}
					if name, isFlag := strings.CutPrefix(strings.Split(arg, "=")[0], "--"); isFlag && c.Flag(name) == nil {
						t.Errorf("%s: %s has no flag %s", path, c.CommandPath(), arg)
					}
				}
			}
		}
	}
	if checked < 30 {
		t.Errorf("only %d commands were found", checked)
	}
}
