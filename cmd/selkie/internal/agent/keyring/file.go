package keyring

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/keyfile"
	"github.com/selkie-go/selkie/internal/nokey"
)

// A File is a file with a key in base64, or the word none, on each line. A retired key is
// followed by the time until which it is accepted. The first key that is not retired is the primary
// one. Errors have the path and the line, but nothing of the content.
type File struct {
	path     string
	readable bool // every user is allowed to read it
	lines    []keyfile.Line
}

// Path returns the path with which the file was read.
func (f *File) Path() string { return f.path }

// errUnknownKey means that the key file does not have a key.
var errUnknownKey = errors.New("no such key")

// ReadKeys returns the keys of a key file that are accepted at the given time, the primary one
// first. Unless readable is set, it fails if every user may read the file.
func ReadKeys(path string, readable bool, now time.Time) ([]selkie.Key, error) {
	f, err := ReadFile(safefile.Expand(path), readable)
	if err != nil {
		return nil, err
	}
	keys, _ := f.Accepted(now)
	return keys, nil
}

// ReadFile reads a key file. Unless readable is set, it fails if every user may read the file.
func ReadFile(path string, readable bool) (*File, error) {
	text, err := safefile.ReadSecret(path, readable)
	if err != nil {
		return nil, err
	}
	f, err := parseKeyFile(path, text)
	if err != nil {
		return nil, err
	}
	f.readable = readable
	return f, nil
}

// parseKeyFile reads the text of the file at path. At least one key must not be retired.
func parseKeyFile(path string, saved []byte) (*File, error) {
	lines, err := keyfile.Parse(path, saved)
	if err != nil {
		return nil, err
	}
	return &File{path: path, lines: lines}, nil
}

// text returns the content of the file.
func (f *File) text() []byte {
	var b bytes.Buffer
	for _, l := range f.lines {
		var words []string
		if l.Key == selkie.NoKey() {
			words = append(words, nokey.Name)
		} else if l.IsKey {
			words = append(words, l.Key.Reveal())
		}
		if !l.Retired.IsZero() {
			words = append(words, "retired="+l.Retired.UTC().Format(time.RFC3339))
		}
		if l.Text != "" {
			words = append(words, l.Text)
		}
		b.WriteString(strings.Join(words, " "))
		b.WriteByte('\n')
	}
	return b.Bytes()
}

// primary returns the line of the primary key, or -1.
func (f *File) primary() int { return keyfile.Primary(f.lines) }

// Accepted returns the keys that are accepted at a time, the primary one first, and the time when
// the next of them ends, or zero.
func (f *File) Accepted(now time.Time) (keys []selkie.Key, until time.Time) {
	primary := f.primary()
	keys = append(keys, f.lines[primary].Key)
	for i, l := range f.lines {
		switch {
		case !l.IsKey || i == primary:
		case l.Retired.IsZero():
			keys = append(keys, l.Key)
		case l.Retired.After(now):
			keys = append(keys, l.Key)
			if until.IsZero() || l.Retired.Before(until) {
				until = l.Retired
			}
		}
	}
	return keys, until
}

// keys returns all keys of the file, the primary one first.
func (f *File) keys() []selkie.Key {
	keys, _ := f.Accepted(time.Time{})
	return keys
}

// retiring names the retired keys that are still accepted, with the ends of their grace periods.
func (f *File) retiring(now time.Time) (names []string) {
	for _, l := range f.lines {
		if l.Retired.After(now) {
			names = append(names, fmt.Sprintf("%v until %s", l.Key.ID(), l.Retired.UTC().Format(time.RFC3339)))
		}
	}
	return names
}

// summary returns the IDs of the accepted keys as attributes for the log.
func (f *File) summary(now time.Time) []any {
	keys, _ := f.Accepted(now)
	var ids []string
	for _, key := range keys {
		ids = append(ids, key.ID().String())
	}
	attrs := []any{"primary", ids[0], "accepted", strings.Join(ids, ",")}
	if retired := f.retiring(now); len(retired) > 0 {
		attrs = append(attrs, "retired", strings.Join(retired, ", "))
	}
	return attrs
}

// find returns the index of the line of a key.
func (f *File) find(id selkie.KeyID) (int, error) {
	i := slices.IndexFunc(f.lines, func(l keyfile.Line) bool { return l.IsKey && l.Key.ID() == id })
	if i < 0 {
		return i, fmt.Errorf("%w: %v is not in %s", errUnknownKey, id, f.path)
	}
	return i, nil
}

// add returns the file with another key, which does not become the primary one. If the file has the
// key already, it is not retired afterwards.
func (f *File) add(key selkie.Key) *File {
	next := &File{path: f.path, readable: f.readable, lines: slices.Clone(f.lines)}
	for i, l := range next.lines {
		if l.IsKey && l.Key == key {
			primary := next.primary()
			next.lines[i].Retired = time.Time{}
			if i < primary { // move it behind the primary one
				line := next.lines[i]
				next.lines = slices.Insert(slices.Delete(next.lines, i, i+1), primary, line)
			}
			return next
		}
	}
	next.lines = append(next.lines, keyfile.Line{IsKey: true, Key: key})
	return next
}

// use returns the file with another primary key.
func (f *File) use(id selkie.KeyID) (*File, error) {
	i, err := f.find(id)
	if err != nil {
		return nil, err
	}
	line := f.lines[i]
	if !line.Retired.IsZero() {
		return nil, fmt.Errorf("key %v is retired: add it again first", id)
	}
	if i == f.primary() {
		return f, nil
	}
	from, to := f.heading(i), f.heading(f.primary())
	return f.with(slices.Concat(f.lines[:to], f.lines[from:i+1], f.lines[to:from], f.lines[i+1:])), nil
}

// heading returns the index of the comment that [CreateKeyFile] has put above the key in line i, or
// i if there is none.
func (f *File) heading(i int) int {
	if i > 0 && !f.lines[i-1].IsKey && strings.HasPrefix(f.lines[i-1].Text, fmt.Sprintf("# Key %v ", f.lines[i].Key.ID())) {
		return i - 1
	}
	return i
}

// endsBy reports whether a key is absent from the file, or expires no later than until.
func (f *File) endsBy(id selkie.KeyID, until time.Time) bool {
	i, err := f.find(id)
	return err != nil || (!f.lines[i].Retired.IsZero() && !f.lines[i].Retired.After(until))
}

// retire returns the file with the given key set to expire no later than until. It never extends a
// grace period.
func (f *File) retire(id selkie.KeyID, until time.Time) (*File, error) {
	if f.endsBy(id, until) {
		return f, nil
	}
	i, _ := f.find(id)
	next := f.with(slices.Clone(f.lines))
	next.lines[i].Retired = until
	if next.primary() < 0 {
		return nil, fmt.Errorf("key %v is the only one: add another one and use it first", id)
	}
	return next, nil
}

// write saves a change that an operator has asked for, and adds advice for the operator to an
// error.
func (f *File) write() error {
	err := f.replace()
	if err != nil && systemd.IsCredential(f.path) {
		return fmt.Errorf("the agent cannot write its key file, which is a copy that systemd has made: edit the original, such as %s, and restart the service: %w", systemd.KeyFile, err)
	}
	if err != nil {
		return fmt.Errorf("the agent cannot write its key file: edit it yourself and run 'selkie reload': %w", err)
	}
	return nil
}

// replace replaces the file, which must belong to us. Only its owner may read it. Symbolic links
// are preserved.
func (f *File) replace() error {
	path, err := ownFile(f.path)
	if err != nil {
		return err
	}
	return durable.Write(path, 0o600, f.text())
}

// ownFile returns the path of a file without symbolic links. The file must belong to us, and other
// users must not be able to replace it.
func ownFile(path string) (string, error) {
	if err := safefile.CheckPath(path); err != nil {
		return "", err
	}
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	info, err := os.Lstat(path)
	if err != nil {
		return "", err
	}
	if owner := safefile.Owner(info); owner != os.Geteuid() {
		return "", fmt.Errorf("%s belongs to user %s", path, safefile.UserName(owner))
	}
	return path, nil
}

// CreateKeyFile writes key to a new file that only the file's owner can read.
func CreateKeyFile(path string, key selkie.Key) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s exists already: remove it yourself if its key is not needed", path)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "# Key %v of a selkie cluster, made on %s.\n%s\n", key.ID(), time.Now().UTC().Format(time.DateOnly), key.Reveal())
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
