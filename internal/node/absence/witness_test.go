package absence

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
)

func FuzzQuestion(f *testing.F) {
	f.Add(question{time.Second, []swim.ID{parttest.Ann, parttest.Ben}}.encode())
	f.Fuzz(func(t *testing.T, call []byte) {
		q, err := readQuestion(call)
		if err != nil {
			return
		}
		again, err := readQuestion(q.encode())
		assert.Must(t, err)
		assert.Equal(t, "the question", again, q)
	})
}

func FuzzAnswer(f *testing.F) {
	f.Add(fateReport{fateLeft, 300}.append(fateReport{fateActive, 0}.append(nil)), uint8(2))
	f.Fuzz(func(t *testing.T, answer []byte, count uint8) {
		reports, err := readAnswer(answer, int(count))
		if err != nil {
			return
		}
		var written []byte
		for _, r := range reports {
			written = r.append(written)
		}
		again, err := readAnswer(written, int(count))
		assert.Must(t, err)
		assert.Equal(t, "the reports", again, reports)
	})
}

func TestQuestionNamesALimitedNumberOfMembers(t *testing.T) {
	for count, want := range map[int]error{maxAsked: nil, maxAsked + 1: errMalformed} {
		_, err := readQuestion(question{ids: slices.Repeat([]swim.ID{parttest.Ann}, count)}.encode())
		assert.Equal(t, "the error", err, want)
	}
}

func TestAnswerWithAnUnknownFateIsRefused(t *testing.T) {
	_, err := readAnswer(fateReport{fate: numFates}.append(nil), 1)
	assert.WantError(t, "the error", err, errMalformed)
}
