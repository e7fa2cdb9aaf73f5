package keyring

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestReleasedKeyFilesOpen(t *testing.T) {
	for _, sample := range []struct {
		release, name string
		early, late   string    // the keys that are accepted before and after the end of a retired one
		days          [2]string // such days
	}{
		{"b2bd704", "keys", "66cc55a9 57ce3552 cf8058a5", "66cc55a9 57ce3552", [2]string{"2026-12-26", "2026-12-28"}},
		{"dc9418c", "keys", "7b154a1d 22918213 ae1f4088", "7b154a1d 22918213", [2]string{"2026-12-26", "2026-12-28"}},
		{"8c47db0", "keys", "727a8d09 61b545c3 a2de6bce", "727a8d09 61b545c3", [2]string{"2026-12-26", "2026-12-28"}},
		{"0f4ac4ff", "keys", "b6c2957f 31144c0f 300feb7e", "b6c2957f 31144c0f", [2]string{"2026-12-30", "2026-12-31"}},
		{"0f4ac4ff", "keys-none", "none 31144c0f", "none 31144c0f", [2]string{"2026-12-30", "2026-12-31"}},
		{"0f4ac4ff", "keys-none-retired", "31144c0f none", "31144c0f", [2]string{"2026-12-30", "2026-12-31"}},
		{"78efd21d", "keys", "803882f4 3ec7fb3a 9302bc32", "803882f4 3ec7fb3a", [2]string{"2027-01-01", "2027-01-02"}},
		{"78efd21d", "keys-dropped", "803882f4 3ec7fb3a", "803882f4 3ec7fb3a", [2]string{"2026-12-31", "2027-01-01"}},
		{"78efd21d", "keys-none", "none 3ec7fb3a", "none 3ec7fb3a", [2]string{"2027-01-01", "2027-01-02"}},
		{"78efd21d", "keys-none-retired", "3ec7fb3a none", "3ec7fb3a", [2]string{"2027-01-01", "2027-01-02"}},
		{"5addad0a", "keys", "5de3b824 577b7fa0 189276dc", "5de3b824 577b7fa0", [2]string{"2027-01-02", "2027-01-03"}},
		{"5addad0a", "keys-dropped", "5de3b824 577b7fa0", "5de3b824 577b7fa0", [2]string{"2027-01-01", "2027-01-02"}},
		{"5addad0a", "keys-none", "none 577b7fa0", "none 577b7fa0", [2]string{"2027-01-02", "2027-01-03"}},
		{"5addad0a", "keys-none-retired", "577b7fa0 none", "577b7fa0", [2]string{"2027-01-02", "2027-01-03"}},
		{"f488dd33", "keys", "e7ea0b58 aa2426e5 c4314dd4", "e7ea0b58 aa2426e5", [2]string{"2027-01-02", "2027-01-03"}},
		{"f488dd33", "keys-dropped", "e7ea0b58 aa2426e5", "e7ea0b58 aa2426e5", [2]string{"2027-01-01", "2027-01-02"}},
		{"f488dd33", "keys-none", "none aa2426e5", "none aa2426e5", [2]string{"2027-01-02", "2027-01-03"}},
		{"f488dd33", "keys-none-retired", "aa2426e5 none", "aa2426e5", [2]string{"2027-01-02", "2027-01-03"}},
		{"10905273", "keys", "f808b11f 7545fd23 e1bd475a", "f808b11f 7545fd23", [2]string{"2027-01-03", "2027-01-04"}},
		{"10905273", "keys-dropped", "f808b11f 7545fd23", "f808b11f 7545fd23", [2]string{"2027-01-02", "2027-01-03"}},
		{"10905273", "keys-none", "none 7545fd23", "none 7545fd23", [2]string{"2027-01-03", "2027-01-04"}},
		{"10905273", "keys-none-retired", "7545fd23 none", "7545fd23", [2]string{"2027-01-03", "2027-01-04"}},
		{"14a4973b", "keys", "944f73b5 48ec2923 3e8c54de", "944f73b5 48ec2923", [2]string{"2027-01-03", "2027-01-04"}},
		{"14a4973b", "keys-dropped", "944f73b5 48ec2923", "944f73b5 48ec2923", [2]string{"2027-01-02", "2027-01-03"}},
		{"14a4973b", "keys-none", "none 48ec2923", "none 48ec2923", [2]string{"2027-01-03", "2027-01-04"}},
		{"14a4973b", "keys-none-retired", "48ec2923 none", "48ec2923", [2]string{"2027-01-03", "2027-01-04"}},
		{"70f9b73d", "keys", "0826f422 75612e38 60d7052f", "0826f422 75612e38", [2]string{"2027-01-04", "2027-01-05"}},
		{"70f9b73d", "keys-dropped", "0826f422 75612e38", "0826f422 75612e38", [2]string{"2027-01-03", "2027-01-04"}},
		{"70f9b73d", "keys-none", "none 75612e38", "none 75612e38", [2]string{"2027-01-04", "2027-01-05"}},
		{"70f9b73d", "keys-none-retired", "75612e38 none", "75612e38", [2]string{"2027-01-04", "2027-01-05"}},
		{"99780154", "keys", "03a2ed80 0c0d6d9f 5fc4f98b", "03a2ed80 0c0d6d9f", [2]string{"2027-01-06", "2027-01-07"}},
		{"99780154", "keys-dropped", "03a2ed80 0c0d6d9f", "03a2ed80 0c0d6d9f", [2]string{"2027-01-05", "2027-01-06"}},
		{"99780154", "keys-none", "none 0c0d6d9f", "none 0c0d6d9f", [2]string{"2027-01-06", "2027-01-07"}},
		{"99780154", "keys-none-retired", "0c0d6d9f none", "0c0d6d9f", [2]string{"2027-01-06", "2027-01-07"}},
		{"a3a61fe9", "keys", "add67fdf 09b3ef71 f981b0d8", "add67fdf 09b3ef71", [2]string{"2027-01-09", "2027-01-10"}},
		{"a3a61fe9", "keys-dropped", "add67fdf 09b3ef71", "add67fdf 09b3ef71", [2]string{"2027-01-08", "2027-01-09"}},
		{"a3a61fe9", "keys-none", "none 09b3ef71", "none 09b3ef71", [2]string{"2027-01-09", "2027-01-10"}},
		{"a3a61fe9", "keys-none-retired", "09b3ef71 none", "09b3ef71", [2]string{"2027-01-09", "2027-01-10"}},
		{"1988818b", "keys", "a8f1c84c 154a7f14 6833df3b", "a8f1c84c 154a7f14", [2]string{"2027-01-11", "2027-01-12"}},
		{"1988818b", "keys-dropped", "a8f1c84c 154a7f14", "a8f1c84c 154a7f14", [2]string{"2027-01-10", "2027-01-11"}},
		{"1988818b", "keys-none", "none 154a7f14", "none 154a7f14", [2]string{"2027-01-11", "2027-01-12"}},
		{"1988818b", "keys-none-retired", "154a7f14 none", "154a7f14", [2]string{"2027-01-11", "2027-01-12"}},
	} {
		text := clitest.ReleasedFile(t, sample.release, sample.name)
		f, err := ReadFile(clitest.PrivateFile(t, "keys", text), false)
		if err != nil {
			t.Fatal(err)
		}
		for day, want := range map[string]string{sample.days[0]: sample.early, sample.days[1]: sample.late} {
			keys, _ := f.Accepted(clitest.ParseTime(t, day+" 00:00:00"))
			var got []string
			for _, key := range keys {
				got = append(got, key.ID().String())
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s of %s, day %s: keys %v, want %s", sample.name, sample.release, day, got, want)
			}
		}
		if !bytes.Equal(f.text(), text) {
			t.Errorf("%s of %s: written back as %s", sample.name, sample.release, f.text())
		}
	}
}

// releasedDrops has the keys that the agent of each release kept, and when it dropped the others.
var releasedDrops = map[string]struct {
	kept    []string
	dropped map[string]string
}{
	"78efd21d": {
		kept:    []string{"803882f4", "3ec7fb3a"},
		dropped: map[string]string{"9302bc32": "2026-12-31 00:00:18", "f7da50e0": "2026-12-31 00:00:16"},
	},
	"5addad0a": {
		kept:    []string{"5de3b824", "577b7fa0"},
		dropped: map[string]string{"189276dc": "2027-01-01 00:46:40", "28c63f18": "2027-01-01 00:46:37"},
	},
	"f488dd33": {
		kept:    []string{"e7ea0b58", "aa2426e5"},
		dropped: map[string]string{"c4314dd4": "2027-01-01 22:11:07", "87db79c2": "2027-01-01 22:11:04"},
	},
	"10905273": {
		kept:    []string{"f808b11f", "7545fd23"},
		dropped: map[string]string{"e1bd475a": "2027-01-02 13:49:53", "785cad2a": "2027-01-02 13:49:50"},
	},
	"14a4973b": {
		kept:    []string{"944f73b5", "48ec2923"},
		dropped: map[string]string{"3e8c54de": "2027-01-02 23:47:08", "95076d74": "2027-01-02 23:47:05"},
	},
	"70f9b73d": {
		kept:    []string{"0826f422", "75612e38"},
		dropped: map[string]string{"60d7052f": "2027-01-03 15:31:26", "50dd38cc": "2027-01-03 15:31:24"},
	},
	"99780154": {
		kept:    []string{"03a2ed80", "0c0d6d9f"},
		dropped: map[string]string{"5fc4f98b": "2027-01-05 09:53:28", "4a2b725e": "2027-01-05 09:53:26"},
	},
	"a3a61fe9": {
		kept:    []string{"add67fdf", "09b3ef71"},
		dropped: map[string]string{"f981b0d8": "2027-01-08 12:20:00", "48de06ea": "2027-01-08 12:19:58"},
	},
	"1988818b": {
		kept:    []string{"a8f1c84c", "154a7f14"},
		dropped: map[string]string{"6833df3b": "2027-01-10 10:47:42", "de18cb0c": "2027-01-10 10:47:39"},
	},
}

// wantReleasedDrops checks that a key file has lost the keys that the agent of a release dropped,
// and has their records.
func wantReleasedDrops(t *testing.T, release string, f *File) {
	t.Helper()
	var ids []string
	for _, key := range f.keys() {
		ids = append(ids, key.ID().String())
	}
	assert.Equal(t, "keys of "+release, ids, releasedDrops[release].kept)
	ends := make(map[string]time.Time)
	for id, end := range f.dropped() {
		ends[id.String()] = end
	}
	want := make(map[string]time.Time)
	for id, end := range releasedDrops[release].dropped {
		want[id] = clitest.ParseTime(t, end)
	}
	assert.Equal(t, "dropped keys of "+release, ends, want)
}

func TestReleasedRecordsOfDroppedKeysOpen(t *testing.T) {
	for release := range releasedDrops {
		f, err := parseKeyFile("keys", clitest.ReleasedFile(t, release, "keys-dropped"))
		assert.Must(t, err)
		wantReleasedDrops(t, release, f)
	}
}

// The sample keys is an earlier copy of keys-dropped, so only the state knows of the drops.
func TestReleasedStateDropsKeysFromAnEarlierKeyFile(t *testing.T) {
	for release := range releasedDrops {
		dir := filepath.Dir(clitest.PrivateFile(t, "state", clitest.ReleasedFile(t, release, "state")))
		earlier, err := parseKeyFile("keys", clitest.ReleasedFile(t, release, "keys"))
		assert.Must(t, err)
		f, err := earlier.WithoutEarlierDrops(dir, t.Errorf)
		assert.Must(t, err)
		wantReleasedDrops(t, release, f)
	}
}
