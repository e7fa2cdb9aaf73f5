package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

const home = "https://github.com/selkie-go/selkie"

// notes returns the section of the changelog for a version such as v0.4.0, without its heading.
func notes(repository fs.FS, version string) (string, error) {
	text, err := page(repository, version, "CHANGELOG.md")
	if err != nil {
		return "", err
	}
	number := strings.TrimPrefix(version, "v")
	heading := regexp.MustCompile(`(?m)^## \[?v?` + regexp.QuoteMeta(number) + `\]?( .*)?$`).FindStringIndex(text)
	if heading == nil {
		return "", fmt.Errorf("CHANGELOG.md has no section \"## %s\": add it, and commit", number)
	}
	section, _, _ := strings.Cut(text[heading[1]:], "\n## ")
	if section = strings.TrimSpace(section); section == "" {
		return "", fmt.Errorf("the section %s of CHANGELOG.md is empty", number)
	}
	return section + "\n", nil
}

var link = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// page returns a Markdown file with its relative links replaced by those of the version's tag on
// the web. It fails if the target of a link does not exist.
func page(repository fs.FS, version, name string) (string, error) {
	source, err := fs.ReadFile(repository, name)
	if err != nil {
		return "", err
	}
	var broken []error
	text := link.ReplaceAllStringFunc(strings.ReplaceAll(string(source), "\r\n", "\n"), func(found string) string {
		target := link.FindStringSubmatch(found)[1]
		if strings.Contains(target, ":") {
			return found
		}
		file, _, _ := strings.Cut(target, "#")
		anchor := target[len(file):]
		if file == "" {
			file = path.Base(name) // the notes are only a part of their file
		}
		file = path.Join(path.Dir(name), file)
		view := "blob"
		switch info, err := fs.Stat(repository, file); {
		case err != nil:
			broken = append(broken, fmt.Errorf("%s has a broken link: %w", name, err))
		case info.IsDir():
			view = "tree"
		case path.Ext(file) == ".png" || path.Ext(file) == ".svg":
			view = "raw"
		}
		return fmt.Sprintf("](%s/%s/%s/%s%s)", home, view, version, file, anchor)
	})
	return text, errors.Join(broken...)
}
