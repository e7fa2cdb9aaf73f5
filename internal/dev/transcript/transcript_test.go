package transcript

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func echo(words []string) []string { return []string{strings.Join(words, "+")} }

func TestResultsAreReplacedWhateverAnEditorDoesToTheLineEnds(t *testing.T) {
	const want = "# A comment.\nsay one\n    say+one\n\nsay two\n    say+two\n"
	for _, text := range []string{want, strings.ReplaceAll(want, "\n", "\r\n"), "# A comment.\nsay one\n    old\n\nsay two"} {
		got, err := replay(normalize(text), echo)
		assert.Must(t, err)
		assert.Equal(t, "the transcript", got, want)
	}
}

func TestLineThatIsIndentedByAccidentIsNotTakenForAResult(t *testing.T) {
	for _, line := range []string{" say two", "\tsay two", "    # A comment."} {
		_, err := replay("say one\n"+line+"\n", echo)
		if err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q causes the error %v", line, err)
		}
	}
}

func TestDifferenceNamesItsFirstLine(t *testing.T) {
	assert.Equal(t, "a changed line", firstDifference("a\nb\n", "a\nc\n"), `line 2 is "b", and would now be "c"`)
	assert.Equal(t, "a new line", firstDifference("a\n", "a\nc\n"), `line 2 is "", and would now be "c"`)
}
