package keyring

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/transport/sealed"
)

// This file ends the grace periods of retired encryption keys, and ensures that those keys stay
// dropped. Unless a method says otherwise, the mutex of the keyring is held.

// lookAgain is how often the keyring reads the wall clock, which may be stepped, and a key file
// that it cannot write.
const lookAgain = time.Minute

// settle returns f with a "dropped" comment in place of each key whose grace period has ended. A
// grace period ends at its time on the wall clock, but setting the clock back or editing the time
// cannot prolong it. A key that was dropped before stays dropped, whatever its line says.
func (k *Keyring) settle(f *File) (*File, error) {
	ended, deadlines := k.file.dropped(), make(map[selkie.KeyID]time.Time)
	for _, l := range f.lines {
		id := l.Key.ID()
		if _, hasEnded := ended[id]; hasEnded || l.Retired.IsZero() {
			continue
		}
		now := time.Now()
		deadlines[id] = now.Add(l.Retired.Sub(k.now()))
		if earlier, ok := k.deadlines[id]; ok && earlier.Before(deadlines[id]) {
			deadlines[id] = earlier
		}
		if time.Until(deadlines[id]) <= 0 {
			ended[id] = slices.MinFunc([]time.Time{l.Retired, k.now()}, time.Time.Compare)
			delete(deadlines, id)
		}
	}
	next, err := f.drop(ended)
	if err != nil {
		return nil, err
	}
	for _, warning := range f.revivals(next) {
		k.log.Warn(warning)
	}
	k.deadlines = deadlines
	return next, nil
}

// arm sets the timer for the next key expiry, or for the next attempt to remove dropped keys from
// the key file.
func (k *Keyring) arm() {
	if k.alarm != nil {
		k.alarm.Stop()
	}
	if k.isClosed || (len(k.deadlines) == 0 && k.leftover.Load() == nil) {
		return
	}
	wait := lookAgain
	for _, deadline := range k.deadlines {
		wait = min(wait, time.Until(deadline))
	}
	k.alarm = time.AfterFunc(wait, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.expire()
	})
}

// expire drops the keys whose time is over.
func (k *Keyring) expire() {
	if k.isClosed {
		return
	}
	before := len(k.held)
	next, err := k.settle(k.file)
	hasLostKeys := err == nil && len(next.keys()) < len(k.file.keys())
	if err == nil {
		err = k.install(next)
	}
	if err != nil && !errors.Is(err, selkie.ErrClosed) {
		k.log.Error("retired keys not dropped", "error", err)
	}
	if err == nil && len(k.held) < before {
		k.log.Info("retired keys dropped", "before", before, "keys", len(k.held))
	}
	if hasLostKeys || k.leftover.Load() != nil {
		k.cleanFile()
	}
	k.arm()
}

// cleanFile takes the dropped keys out of the file on the disk, where they could decrypt recorded
// traffic. It leaves all other lines as they are, because those may be edits that await a reload.
func (k *Keyring) cleanFile() {
	text := k.removeDroppedKeys()
	before := k.leftover.Load()
	if text == "" {
		k.leftover.Store(nil)
		return
	}
	problem := client.Problem{Kind: api.ProblemKeyFile, Since: time.Now(), Text: text}
	if before != nil {
		problem.Since = before.Since
	}
	if before == nil || before.Text != text {
		k.log.Warn(text, "problem", api.ProblemKeyFile)
	}
	k.leftover.Store(&problem)
}

// removeDroppedKeys returns the text of a problem if a dropped key may still be in the file
// afterwards.
func (k *Keyring) removeDroppedKeys() string {
	ended := k.file.dropped()
	if len(ended) == 0 || safefile.IsStream(k.file.path) {
		return ""
	}
	saved, err := ReadFile(k.file.path, k.file.readable)
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	if err != nil {
		return "a key whose grace period has ended may still be in the key file, which cannot be read: " + err.Error()
	}
	var lines []string
	for i, l := range saved.lines {
		if _, hasEnded := ended[l.Key.ID()]; hasEnded && l.IsKey {
			lines = append(lines, fmt.Sprintf("line %d (key %v)", i+1, l.Key.ID()))
		}
	}
	if len(lines) == 0 {
		return ""
	}
	next, err := saved.drop(ended)
	if err != nil {
		return err.Error()
	}
	err = checkWritable(saved.path)
	if err == nil {
		err = next.replace()
	}
	if err == nil {
		return ""
	}
	remedy := "delete " + strings.Join(lines, " and ") + " from " + saved.path
	if systemd.IsCredential(saved.path) {
		remedy = "delete " + strings.Join(lines, " and ") + " from the file that LoadCredential= names, which is /etc/selkie/key in the supplied unit, and restart the agent"
	}
	return fmt.Sprintf("the key file still has a key whose grace period has ended, and the agent cannot write it (%v): %s", err, remedy)
}

// checkWritable returns an error if a file's mode is read-only, even though a rename might still
// replace the file.
func checkWritable(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.Mode().Perm()&0o200 == 0 {
		return errors.New("it is read-only")
	}
	return err
}

// Problems returns the problem with the key file, if there is one. It needs no mutex.
func (k *Keyring) Problems() []client.Problem {
	if problem := k.leftover.Load(); problem != nil {
		return []client.Problem{*problem}
	}
	return nil
}

// WithoutEarlierDrops returns f without the keys that are recorded as dropped, either in f or in
// the state saved in dataDir, which may be "". The key file lacks those records if it is read-only
// or was replaced by an earlier copy.
func (f *File) WithoutEarlierDrops(dataDir string, warn func(string, ...any)) (*File, error) {
	ended := make(map[selkie.KeyID]time.Time)
	if dataDir != "" {
		for name, end := range statefile.DroppedKeysIn(dataDir) {
			if id, err := sealed.ParseKeyID(name); err == nil {
				ended[id] = end
			}
		}
	}
	next, err := f.drop(ended)
	if err != nil {
		return nil, fmt.Errorf("%w, or delete the record of that key from this file, and the file %s from --data-dir", err, statefile.Name)
	}
	for _, warning := range f.revivals(next) {
		warn(warning)
	}
	return next, nil
}
