package main

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/replica"
)

// withTwoAgents runs a test with the commands of one member, and with another member.
func withTwoAgents(t *testing.T, test func(t *testing.T, s *subject, other *selkie.Node)) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		time.Sleep(time.Second)
		test(t, &subject{t: t, node: a, api: server.New(a, server.Config{})}, b)
	})
}

func (s *subject) mustRun(input, line string) (stdout, stderr string) {
	s.t.Helper()
	code, stdout, stderr := s.runWith(input, strings.Fields(line)...)
	if code != exit.Done {
		s.t.Fatalf("%s: exit code %d: %s", line, code, stderr)
	}
	return stdout, stderr
}

func TestExportAndImportGiveTheSameBytesBack(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		want := map[string][]byte{
			"": []byte("no key"), "empty": {}, "binary": {0, 0xff, '\n'}, "\xff": []byte("1"), "\xfe": []byte("2"), "\ufffd": []byte("3"),
			" <a>\n": []byte("é\r\n\u2028"), "large": bytes.Repeat([]byte{0x80}, replica.MaxValue),
		}
		for key, value := range want {
			assert.Must(t, s.node.Map("source").Set(key, value))
		}
		for _, format := range []string{"json", "jsonl"} {
			export, _ := s.mustRun("", "map list source -o "+format)
			s.mustRun(export, "map import "+format)
			assert.Equal(t, "the copy of the other member when the command returns", maps.Collect(other.Map(format).All()), want)
			_, said := s.mustRun(export, "map import --replace "+format)
			assert.Equal(t, "a second import", said, "entries read: 8, added: 0, changed: 0, deleted: 0\n")
		}
	})
}

func TestImportChangesNothingUnlessItIsMeantTo(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		const good = `{"key":"new","value_text":"1"}` + "\n" + `{"key":"a","value_text":"2"}` + "\n"
		s.mustRun(`[{"key":"a","value_text":"1"},{"key":"b","value_text":"1"}]`, "map import m")
		for input, want := range map[string]string{
			"":                                  "--allow-empty",
			"[]":                                "--allow-empty",
			good + "{":                          "line 3",
			good + `{"key":"c"}`:                "line 3: the entry has no value",
			good + `{"key":"a","deleted":true}`: "line 3: the key a is also on line 2",
			good + `{"key":"c","value_text":"` + strings.Repeat("x", replica.MaxValue+1) + `"}`: "line 3: the value has 65537 bytes",
		} {
			if code, _, said := s.runWith(input, "map", "import", "m", "--replace"); code != exit.Usage || !strings.Contains(said, want) {
				t.Errorf("%.80q: exit code %d: %s", input, code, said)
			}
		}
		plan, _ := s.mustRun(good, "map import m --replace --dry-run")
		assert.Equal(t, "the plan", plan, "add     new  1\nchange  a    2\ndelete  b\n")
		for _, step := range [][3]string{
			{"", "", "a=1\nb=1\n"}, {good, "", "a=2\nb=1\nnew=1\n"}, {good, "--replace", "a=2\nnew=1\n"}, {"", "--replace --allow-empty", ""},
		} {
			s.mustRun(step[0], "map import m "+step[1])
			listing, _ := s.mustRun("", "map list m")
			assert.Equal(t, "the map after "+step[1], listing, step[2])
		}
	})
}

func exportOf(prefix string, count, size int) string {
	var export strings.Builder
	for i := range count {
		fmt.Fprintf(&export, `{"key":"%s%d","value_text":"%s"}`+"\n", prefix, i, strings.Repeat("x", size))
	}
	return export.String()
}

func TestImportWaitsForTheRateLimit(t *testing.T) {
	long.Only(t)
	besideSlowMember(t, func(t *testing.T, s *subject, other *selkie.Node) {
		const count = replica.MaxBurst + 2*replica.MaxRate
		began := time.Now()
		s.mustRun(exportOf("k", count, 100), "map import m")
		assert.AtMost(t, "the time that the rate asks for", 2*time.Second, time.Since(began))
		assert.Equal(t, "the keys of the other member", other.Maps()["m"], count)
	})
}

func TestFullMapsAreRestoredThroughOneAgent(t *testing.T) {
	long.Only(t)
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		const count = 1020
		for i := range count {
			assert.Must(t, s.node.Map("m").Set(fmt.Sprint("old", i), make([]byte, replica.MaxValue)))
		}
		export := exportOf("new", count, replica.MaxValue)
		if code, _, said := s.runWith(exportOf("new", 5, replica.MaxValue), "map", "import", "m"); code != exit.Failed || !strings.Contains(said, "nothing was written") {
			t.Errorf("beside the old keys: exit code %d: %s", code, said)
		}
		s.mustRun(export, "map import m --replace")
		assert.Equal(t, "the keys of the other member", other.Maps()["m"], count)
		_, hasLast := other.Map("m").Get(fmt.Sprint("new", count-1))
		assert.Equal(t, "it has the last key", hasLast, true)
	})
}

func TestWritesThatAskForMoreAreRefused(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		for _, c := range []struct{ query, field, header, want string }{
			{query: "ttl=2", want: "do not expire"},
			{field: `"ttl_seconds":2,`, want: "do not expire"},
			{query: "cas=0", want: "no condition"},
			{field: `"prevValue":"1",`, want: "no condition"},
			{header: "If-None-Match", want: "no condition"},
			{header: "If-Match", field: `"deleted":true,`, want: "no condition"},
			{field: `"ttl":null,"comment":"x",`, want: "{}"},
		} {
			body := strings.NewReader(`{` + c.field + `"key":"k","value":"MQ=="}`)
			r := httptest.NewRequest(http.MethodPost, "http://localhost/api/v1/maps/m?"+c.query, body)
			if c.header != "" {
				r.Header.Set(c.header, "*")
			}
			w := httptest.NewRecorder()
			s.api.ServeHTTP(w, r)
			_, isWritten := s.node.Map("m").Get("k")
			if !strings.Contains(w.Body.String(), c.want) || isWritten != (w.Code == http.StatusOK) {
				t.Errorf("%+v: status %d, written: %v: %s", c, w.Code, isWritten, w.Body)
			}
		}
		_, said := s.mustRun("", "map delete m app/*")
		assert.Equal(t, "a warning about a pattern", strings.Contains(said, "not as a pattern"), true)
		_, said = s.mustRun("", "map delete m k")
		assert.Equal(t, "the warning for a key that exists", said, "")
	})
}

func TestRepeatedImportStillWaitsUntilTheWritesAreSafe(t *testing.T) {
	inCutCluster(t, 2, func(t *testing.T, c cutCluster) {
		c.cutOff(1)
		for range 2 {
			code, _, said := c.runWith(`{"key":"a","value_text":"1"}`, "map", "import", "m", "--timeout", "100ms")
			if code != exit.Failed || !strings.Contains(said, "not safe yet") || !strings.Contains(said, "run it again") {
				t.Errorf("exit code %d: %s", code, said)
			}
		}
	})
}

func TestDryRunShowsTheStartOfEachValue(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		const plain = `{"key":"port","value":"8080"}`
		plan, _ := s.mustRun(plain+`{"key":"empty","value_text":""}`+exportOf("long", 1, 1000), "map import other --base64 --dry-run")
		want := "add  port   3 binary bytes: f3 4f 34\nadd  empty  ''\nadd  long0  " + strings.Repeat("x", escape.MaxShort) + "...\n"
		assert.Equal(t, "the plan", plan, want)
	})
}

// An endlessExport has entries with large values, and counts how many were read.
type endlessExport struct {
	count   int
	pending strings.Reader
}

func (e *endlessExport) Read(b []byte) (int, error) {
	if e.pending.Len() == 0 {
		e.count++
		e.pending.Reset(exportOf(fmt.Sprint(e.count, "-"), 1, replica.MaxValue))
	}
	return e.pending.Read(b)
}

func TestImportStopsReadingWhatTheMapsCannotHold(t *testing.T) {
	t.Parallel()
	export := new(endlessExport)
	_, err := parseLimited(export, exportInput, exportParser("a pipe", 3*replica.MaxValue))
	assert.Equal(t, "the error", fmt.Sprint(err), exportInput.tooLarge().Error())
	assert.AtMost(t, "the entries that were read", export.count, 4)
}

func TestImportRefusesAHugeFileWithoutReadingIt(t *testing.T) {
	t.Parallel()
	path := clitest.PrivateFile(t, "export", []byte("no JSON"))
	assert.Must(t, os.Truncate(path, int64(exportInput.most)+1))
	_, err := readExportFile(path)
	assert.Equal(t, "the error", fmt.Sprint(err), exportInput.tooLarge().Error())
}
