package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/swim"
)

// A keyring manages the keys of an agent. They are those of its key file. Retired keys are dropped when
// their time is over.
type keyring struct {
	log   *slog.Logger
	node  keyNode
	quiet time.Duration // a key must have been unused for this long before it is retired
	grace time.Duration // default time for which a retired key is accepted

	// isTooOld reports whether the release of a member lacks the key none.
	isTooOld func(context.Context, selkie.ID) bool

	now func() time.Time // the wall clock

	mu    sync.Mutex
	file  *keyFile     // in use; nil until an agent without --key-file gets one
	held  []selkie.Key // those of its keys that the node has
	alarm *time.Timer
}

// lookAgain is how often the keyring reads the wall clock, which may be stepped.
const lookAgain = time.Minute

// A keyNode has the methods of a node that a keyring uses.
type keyNode interface {
	Keys() []selkie.KeyStatus
	ReloadKeys(keys ...selkie.Key) error
}

// errKeyInUse means that a change of keys would cut members off.
var errKeyInUse = errors.New("this would cut members off")

// quietTime returns how long a key must have been unused before it is retired. Until then, a member that
// is suspected or cut off may still use it.
func quietTime(protocol swim.Config, members int) time.Duration {
	return max(10*time.Minute, 2*longestSuspicion(protocol.WithDefaults(), members))
}

// longestSuspicion returns the longest time of a suspicion, with the probe before it.
func longestSuspicion(c swim.Config, members int) time.Duration {
	digits := 1
	for n := members; n >= 100; n /= 10 {
		digits++
	}
	probe := time.Duration(c.MaxHealth+1) * c.Period
	return probe + time.Duration(c.SuspicionFactor*c.MaxSuspicion*(digits+1))*c.Period
}

// attach sets the node. It has the keys of the file already.
func (k *keyring) attach(node keyNode) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.node = node
	if k.file == nil {
		return
	}
	keys, until := k.file.accepted(k.now())
	k.held = keys
	k.arm(until)
}

// hasFile reports whether the agent has a key file. Once it has, that stays so.
func (k *keyring) hasFile() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.file != nil
}

// arm sets the alarm for the end of the next key. The mutex is held.
func (k *keyring) arm(until time.Time) {
	if k.alarm != nil {
		k.alarm.Stop()
		k.alarm = nil
	}
	if !until.IsZero() {
		k.alarm = time.AfterFunc(min(max(until.Sub(k.now()), 0), lookAgain), k.expire)
	}
}

// expire drops the keys whose time is over.
func (k *keyring) expire() {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := len(k.held)
	if keys, until := k.file.accepted(k.now()); len(keys) == before {
		k.arm(until)
		return
	}
	if err := k.install(k.file); err != nil {
		if !errors.Is(err, selkie.ErrClosed) {
			k.log.Error("retired keys not dropped", "error", err)
		}
		return
	}
	k.log.Info("retired keys dropped", "before", before, "keys", len(k.held))
}

// close stops the alarm.
func (k *keyring) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.arm(time.Time{})
}

// install makes the node use the keys of a file. The mutex is held.
func (k *keyring) install(f *keyFile) error {
	keys, until := f.accepted(k.now())
	if err := k.node.ReloadKeys(keys...); err != nil {
		return err
	}
	if k.isChange(f) {
		k.log.Info("keys changed", f.summary(k.now())...)
	}
	k.file, k.held = f, keys
	k.arm(until)
	return nil
}

// reload makes the node use the keys of the file, which was read again. After an error they are unchanged.
func (k *keyring) reload(next *keyFile) (changed bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	changed = k.isChange(next)
	return changed, k.install(next)
}

// isChange reports whether a file has other keys than the node, or other ends of them. The mutex is held.
func (k *keyring) isChange(f *keyFile) bool {
	keys, _ := f.accepted(k.now())
	return !slices.Equal(keys, k.held) || !slices.Equal(f.retiring(k.now()), k.file.retiring(k.now()))
}

// change edits the file on the disk, and makes the node use its keys. The mutex is held.
func (k *keyring) change(edit func(*keyFile) (*keyFile, error)) error {
	before, err := readKeyFile(k.file.path, k.file.readable)
	if err != nil {
		return err
	}
	next, err := edit(before)
	if err != nil {
		return err
	}
	if err := next.write(); err != nil {
		return err
	}
	if err := k.install(next); err != nil {
		return errors.Join(err, before.write())
	}
	return nil
}

// status returns what the node knows of a key.
func (k *keyring) status(id selkie.KeyID) selkie.KeyStatus {
	for _, s := range k.node.Keys() {
		if s.ID == id {
			return s
		}
	}
	return selkie.KeyStatus{ID: id}
}

// add accepts another key.
func (k *keyring) add(key selkie.Key) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.change(func(f *keyFile) (*keyFile, error) { return f.add(key), nil })
}

// use makes a key the primary one. Unless force is set, every active member must accept it.
func (k *keyring) use(id selkie.KeyID, force bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, err := k.file.find(id); err != nil {
		return err
	}
	if missing := k.status(id).Missing; len(missing) > 0 && !force {
		return fmt.Errorf("%w: %s not accept key %v yet: %s%s", errKeyInUse, cli.CountOf(len(missing), "member does", "members do"), id, listMembers(missing), k.upgradeAdvice(missing))
	}
	return k.change(func(f *keyFile) (*keyFile, error) { return f.use(id) })
}

// upgradeAdvice continues a sentence with those of some members that cannot get a first key. The mutex is held.
func (k *keyring) upgradeAdvice(members []selkie.Member) string {
	const maxAsked, timeout = 64, 2 * time.Second
	if k.held[0] != selkie.NoKey() {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	old := make([]selkie.Member, min(len(members), maxAsked))
	var asking sync.WaitGroup
	for i := range old {
		asking.Go(func() {
			if k.isTooOld(ctx, members[i].ID) {
				old[i] = members[i]
			}
		})
	}
	asking.Wait()
	old = slices.DeleteFunc(old, func(m selkie.Member) bool { return m.ID == selkie.ID{} })
	if len(old) == 0 {
		return ""
	}
	return "; first upgrade " + listMembers(old) + ", because releases up to 0.3 cannot add a key to a running cluster"
}

// retire accepts a key for a grace period only. Unless force is set, no member may use it or have used it
// lately.
func (k *keyring) retire(id selkie.KeyID, force bool, grace time.Duration) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, err := k.file.find(id); err != nil {
		return err
	}
	if err := k.inUse(k.status(id)); err != nil && !force {
		return err
	}
	return k.change(func(f *keyFile) (*keyFile, error) {
		// The file has whole seconds.
		return f.retire(id, k.now().Add(grace).Truncate(time.Second))
	})
}

// inUse returns an error if a member uses a key.
func (k *keyring) inUse(s selkie.KeyStatus) error {
	if s.Primary && s.ID == selkie.NoKey().ID() {
		return fmt.Errorf("%w: this agent does not encrypt yet: use a key first", errKeyInUse)
	}
	if s.Primary {
		return fmt.Errorf("%w: this agent encrypts with key %v: use another one first", errKeyInUse, s.ID)
	}
	if len(s.Using) > 0 {
		return fmt.Errorf("%w: %s use key %v: %s", errKeyInUse, cli.CountOf(len(s.Using), "member may", "members may"), s.ID, listMembers(s.Using))
	}
	if ago := time.Since(s.Heard); !s.Heard.IsZero() && ago < k.quiet {
		return fmt.Errorf("%w: key %v was used %v ago: wait until that is %v ago", errKeyInUse, s.ID, ago.Round(time.Second), k.quiet)
	}
	return nil
}

// describe returns all known keys.
func (k *keyring) describe() client.Keys {
	k.mu.Lock()
	file := k.file
	k.mu.Unlock()
	info := client.Keys{File: file.path, Keys: []client.Key{}}
	for _, s := range k.node.Keys() {
		key := client.Key{ID: s.ID.String(), Held: s.Held, Primary: s.Primary, Missing: describe.Refs(s.Missing), Using: describe.Refs(s.Using)}
		if !s.Heard.IsZero() {
			heard := explain.WallClock(s.Heard)
			key.Heard = &heard
		}
		if i, err := file.find(s.ID); err == nil && s.Held && !file.lines[i].retired.IsZero() {
			key.Retired = &file.lines[i].retired
		}
		info.Keys = append(info.Keys, key)
	}
	return info
}

func listMembers(members []selkie.Member) string {
	return cli.ListSome(describe.Refs(members), describe.Called)
}
