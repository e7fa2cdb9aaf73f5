package mutate

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// Overlay writes the files with bugs to the directory dir, and returns the argument for "go build
// -overlay". root is the directory of the root module.
func Overlay(root, dir string) (overlay string, err error) { return OverlayOf("bugs.txt", root, dir) }

// OverlayOf is [Overlay] for the bugs in any file of this package.
func OverlayOf(list, root, dir string) (overlay string, err error) {
	text, err := os.ReadFile(filepath.Join(root, "internal/dev/mutate", list)) // the embedded file may be older
	if err != nil {
		return "", err
	}
	all := read(string(text))
	files := map[string]string{"internal/dev/mutate/buggy.go": fmt.Sprintln("package mutate\n\nconst Buggy, Switches, numBugs = true, false,", len(all))}
	for _, b := range all {
		for _, h := range b.hunks {
			if files[h.file] != "" {
				continue
			}
			source, err := os.ReadFile(filepath.Join(root, h.file))
			if err != nil {
				return "", b.misfit(h.file, err.Error())
			}
			if files[h.file], err = mutate(h.file, string(source), all); err != nil {
				return "", err
			}
		}
	}
	return writeOverlay(root, dir, files)
}

// SwitchOverlay is [Overlay] for a program without bugs, in which [LeaveOut] switches
// parts of the protocol off.
func SwitchOverlay(root, dir string) (overlay string, err error) {
	files := map[string]string{"internal/dev/mutate/buggy.go": "package mutate\n\nconst Buggy, Switches, numBugs = false, true, 0\n"}
	text, err := os.ReadFile(filepath.Join(root, "internal/dev/mutate/parts.txt"))
	if err != nil {
		return "", err
	}
	all := read(string(text))
	for _, part := range all {
		for _, h := range part.hunks {
			if files[h.file] != "" {
				continue
			}
			source, err := os.ReadFile(filepath.Join(root, h.file))
			if err != nil {
				return "", part.misfit(h.file, err.Error())
			}
			patched := string(source)
			for _, b := range all {
				if patched, err = b.patch(h.file, patched); err != nil {
					return "", err
				}
			}
			files[h.file] = packageClause.ReplaceAllString(patched, importMutate)
		}
	}
	return writeOverlay(root, dir, files)
}

// writeOverlay writes replacements for files of the root module to the directory dir, and the file
// that lists them.
func writeOverlay(root, dir string, files map[string]string) (overlay string, err error) {
	replace := make(map[string]string)
	for file, source := range files {
		to := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(to, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(root, file)] = to
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// importMutate replaces the package clause of a file with bugs.
const importMutate = `$0; import "github.com/selkie-go/selkie/internal/dev/mutate"`

// mutate returns a source file with its bugs. A function with bugs has a body for each of them, and
// chooses one by the planted bug.
func mutate(file, source string, bugs []Bug) (string, error) {
	parts, err := split(source)
	if err != nil {
		return "", err
	}
	bodies := make([]string, len(parts)) // those with bugs
	for _, b := range bugs {
		patched, err := b.patch(file, source)
		if err != nil {
			return "", err
		}
		changed, err := split(patched)
		if err != nil {
			return "", b.misfit(file, err.Error())
		}
		line := 1
		for i, part := range changed {
			if i >= len(parts) || i%2 == 0 && part != parts[i] {
				return "", b.misfit(file, "it changes more than the bodies of functions")
			}
			if part != parts[i] {
				bodies[i] += fmt.Sprintf("if mutate.Planted(%d) {%s} else ", b.Number, at(file+" with "+b.Name, line, part))
			}
			line += strings.Count(part, "\n")
		}
	}
	var out strings.Builder
	line := 1
	for i, part := range parts {
		if bodies[i] == "" {
			out.WriteString(part)
		} else {
			fmt.Fprintf(&out, "%s{%s}", bodies[i], at(file, line, part))
		}
		line += strings.Count(part, "\n")
	}
	return packageClause.ReplaceAllString(out.String(), importMutate), nil
}

// at makes the compiler report a line of a file for some code.
func at(file string, line int, code string) string {
	return fmt.Sprintf("\n//line %s:%d\n%s", path.Base(file), line, code)
}

// split cuts a source file at the braces of each function. The odd parts are the bodies.
func split(source string) (parts []string, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	done := 0
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			from, to := int(f.Body.Lbrace), int(f.Body.Rbrace)-1 // positions count from 1
			parts = append(parts, source[done:from], source[from:to])
			done = to
		}
	}
	return append(parts, source[done:]), nil
}
