// Package recipe reads commands from the documentation, and runs them as a reader would.
package recipe

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Repository is the path from a package of scenarios to the root of the repository.
const Repository = "../../../.."

var (
	heading   = regexp.MustCompile(`(?m)^#+ `)
	codeBlock = regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```$")
)

// Read returns a file of the repository.
func Read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Repository, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A Section is the text between a heading of a Markdown page and the next heading of any level.
type Section struct {
	Page, Heading string
	Revision      string // Revision names the page's commit. The default is the working tree.
}

func (s Section) pageText(t *testing.T) string {
	t.Helper()
	if s.Revision == "" {
		return Read(t, s.Page)
	}
	return NewShell(t, Repository).Run("git show " + s.Revision + ":" + s.Page)
}

// Text returns the section as it is written.
func (s Section) Text(t *testing.T) string {
	t.Helper()
	for _, section := range heading.Split(s.pageText(t), -1) {
		if text, ok := strings.CutPrefix(section, s.Heading+"\n"); ok {
			return text
		}
	}
	t.Fatalf("%s has no section %q", s.Page, s.Heading)
	return ""
}

// A Block is a code block of a section. The first one has the index 0.
type Block struct {
	Section
	Index int
}

// Block names a code block of the section.
func (s Section) Block(index int) Block { return Block{s, index} }

// At returns the block as another revision of the page has it.
func (b Block) At(revision string) Block {
	b.Revision = revision
	return b
}

// Text returns the code of the block.
func (b Block) Text(t *testing.T) string {
	t.Helper()
	blocks := codeBlock.FindAllStringSubmatch(b.Section.Text(t), -1)
	if b.Index >= len(blocks) {
		t.Fatalf("section %q of %s has only %d code blocks", b.Heading, b.Page, len(blocks))
	}
	return blocks[b.Index][1]
}

// HeaderCommands returns the commands in the comments of a file: the lines that begin with "#" and
// a tab.
func HeaderCommands(t *testing.T, path string) (commands []string) {
	t.Helper()
	for line := range strings.Lines(Read(t, path)) {
		if command, ok := strings.CutPrefix(line, "#\t"); ok {
			commands = append(commands, strings.TrimSpace(command))
		}
	}
	if len(commands) == 0 {
		t.Fatalf("%s has no commands", path)
	}
	return commands
}
