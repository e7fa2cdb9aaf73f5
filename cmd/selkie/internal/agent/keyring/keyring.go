package keyring

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/wallclock"
	"github.com/selkie-go/selkie/swim"
)

// A Keyring manages the keys of an agent. They are those of its key file. Retired keys are dropped
// when their time is over.
type Keyring struct {
	log   *slog.Logger
	node  Node
	quiet time.Duration // a key must have been unused for this long before it is retired
	grace time.Duration // default time for which a retired key is accepted

	// announce is given the ends of the grace periods by key ID whenever they may have changed.
	announce func(map[string]time.Time)

	now func() time.Time // the wall clock

	mu        sync.Mutex
	file      *File                      // file is nil until an agent without --key-file gets a key file.
	held      []selkie.Key               // held has the keys that the node was given.
	deadlines map[selkie.KeyID]time.Time // Running grace periods end at these times, on the monotonic clock.
	alarm     *time.Timer
	isClosed  bool

	// These fields can be read while the holder of the mutex waits for the disk.
	retired  atomic.Pointer[map[string]time.Time] // retired is the latest argument of announce.
	leftover atomic.Pointer[client.Problem]       // leftover is set while a dropped key is still in the file.
}

// A Node has the methods of a node that a keyring uses.
type Node interface {
	Keys() []selkie.KeyStatus
	ReloadKeys(keys ...selkie.Key) error
}

// errKeyInUse means that a change of keys would cut members off.
var errKeyInUse = errors.New("this would cut members off")

// quietTime returns how long a key must have been unused before it is retired. Until then, a member
// that is suspected or cut off may still use it.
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

// A Config has what a [Keyring] needs.
type Config struct {
	File     *File        // File is nil without --key-file.
	Node     Node         // The node has started.
	Held     []selkie.Key // Held has the keys with which the node has started.
	Protocol swim.Config  // The node's timing decides how long a key must be unused, and accepted.
	// Announce is given the ends of the grace periods by key ID whenever they may have changed.
	Announce func(map[string]time.Time)
	Log      *slog.Logger
}

// New returns a keyring that drops retired keys until it is closed.
func New(cfg Config) *Keyring {
	k := &Keyring{
		log:      cfg.Log,
		quiet:    quietTime(cfg.Protocol, cfg.Protocol.Members),
		grace:    cfg.Protocol.WithDefaults().ForgetAfter,
		announce: cfg.Announce,
		now:      time.Now,
		file:     cfg.File,
	}
	k.attach(cfg.Node, cfg.Held)
	return k
}

// attach sets the node, which has started with the keys in held.
func (k *Keyring) attach(node Node, held []selkie.Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.node = node
	k.held = held
	if k.file == nil {
		k.announce(nil)
		return
	}
	k.expire()
	k.cleanFile() // The start may have dropped keys already.
	k.arm()
}

// HasFile reports whether the agent has a key file. Once it has returned true, it always does.
func (k *Keyring) HasFile() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.file != nil
}

// Close stops the alarm.
func (k *Keyring) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.isClosed = true
	k.arm()
}

// install gives the node the encryption keys in f, from which settle has removed the expired ones.
// The mutex is held.
func (k *Keyring) install(f *File) error {
	keys := f.keys()
	if !slices.Equal(keys, k.held) {
		err := k.node.ReloadKeys(keys...)
		if err != nil {
			return err
		}
	}
	if k.isChange(f) {
		k.log.Info("keys changed", f.summary(k.now())...)
	}
	k.file = f
	k.held = keys
	retired := make(map[string]time.Time)
	for id, end := range f.dropped() {
		retired[id.String()] = end
	}
	for _, l := range f.lines {
		if !l.Retired.IsZero() {
			retired[l.Key.ID().String()] = l.Retired.UTC()
		}
	}
	k.retired.Store(&retired)
	k.announce(retired)
	return nil
}

// Reload makes the node use the keys of the file, which was read again. After an error they are
// unchanged.
func (k *Keyring) Reload(saved *File) (changed bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer k.arm()
	next, err := k.settle(saved)
	if err != nil {
		k.cleanFile() // cleanFile reports the dropped key as a problem.
		return false, err
	}
	changed = k.isChange(next)
	err = k.install(next)
	if err == nil {
		k.cleanFile()
	}
	return changed, err
}

// isChange reports whether a file's keys or grace periods differ from those in force. The mutex is
// held.
func (k *Keyring) isChange(f *File) bool {
	return !slices.Equal(f.keys(), k.held) || !slices.Equal(f.retiring(k.now()), k.file.retiring(k.now()))
}

// change edits the file on the disk, and makes the node use its keys. An edit that changes nothing
// also succeeds with a read-only file. The mutex is held.
func (k *Keyring) change(edit func(*File) (*File, error)) error {
	defer k.arm()
	before, err := ReadFile(k.file.path, k.file.readable)
	if err != nil {
		return err
	}
	edited, err := edit(before)
	if err != nil {
		return err
	}
	deadlines := k.deadlines
	next, err := k.settle(edited)
	if err != nil {
		return err
	}
	isEdited := !bytes.Equal(edited.text(), before.text())
	if isEdited {
		err = next.write()
	}
	if err == nil {
		err = k.install(next)
		if err != nil && isEdited {
			err = errors.Join(err, before.write())
		}
	}
	if err != nil {
		k.deadlines = deadlines
		return err
	}
	k.cleanFile()
	return nil
}

// status returns what the node knows of a key.
func (k *Keyring) status(id selkie.KeyID) selkie.KeyStatus {
	for _, s := range k.node.Keys() {
		if s.ID == id {
			return s
		}
	}
	return selkie.KeyStatus{ID: id}
}

// add accepts another key, or takes back the retirement of one whose grace period still runs. Only
// force brings back a key that was dropped.
func (k *Keyring) add(key selkie.Key, force bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.expire()
	current := k.file
	err := k.change(func(f *File) (*File, error) {
		_, isDropped := current.dropped()[key.ID()]
		_, isRecorded := f.dropped()[key.ID()]
		if (isDropped || isRecorded) && !force {
			return nil, fmt.Errorf("key %v was retired, and its grace period has ended: it is added again only with --force", key.ID())
		}
		if force {
			k.file = current.forget(key.ID())
		}
		return f.forget(key.ID()).add(key), nil
	})
	if err != nil {
		k.file = current
	}
	return err
}

// use makes a key the primary one. Unless force is set or it is the primary one already, every
// active member must accept it.
func (k *Keyring) use(id selkie.KeyID, force bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, isDropped := k.file.dropped()[id]; isDropped {
		return fmt.Errorf("key %v is retired: add it again first", id)
	}
	if _, err := k.file.find(id); err != nil {
		return err
	}
	if missing := k.status(id).Missing; len(missing) > 0 && !force && k.held[0].ID() != id {
		return fmt.Errorf("%w: %s not accept key %v yet: %s", errKeyInUse, cli.CountOf(len(missing), "member does", "members do"), id, listMembers(missing))
	}
	return k.change(func(f *File) (*File, error) { return f.use(id) })
}

// retire accepts a key for a grace period only, or shortens that period. Unless force is set, no
// member may use the key or have used it lately. It succeeds without a change if the key is gone or
// ends by then anyway.
func (k *Keyring) retire(id selkie.KeyID, force bool, grace time.Duration) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	until := k.now().Add(grace).Truncate(time.Second) // The file has whole seconds.
	i, err := k.file.find(id)
	switch {
	case err != nil:
		return k.retireUnheld(id)
	case k.file.endsBy(id, until):
		until = k.file.lines[i].Retired // The file on the disk may be an older copy without that time.
	case !force:
		err = k.inUse(k.status(id))
		if err != nil {
			return err
		}
	}
	return k.change(func(f *File) (*File, error) { return f.retire(id, until) })
}

// retireUnheld retires a key that the node does not accept. If the file on the disk has it all the
// same, it gets no grace period. The mutex is held.
func (k *Keyring) retireUnheld(id selkie.KeyID) error {
	if _, isDropped := k.file.dropped()[id]; isDropped {
		k.cleanFile()
		k.arm()
		return nil
	}
	saved, err := ReadFile(k.file.path, k.file.readable)
	if err != nil {
		return err
	}
	if _, err := saved.find(id); errors.Is(err, errUnknownKey) {
		return nil
	}
	return k.change(func(f *File) (*File, error) { return f.retire(id, k.now().Truncate(time.Second)) })
}

// inUse returns an error if a member uses a key.
func (k *Keyring) inUse(s selkie.KeyStatus) error {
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

// Describe returns all known keys.
func (k *Keyring) Describe() client.Keys {
	k.mu.Lock()
	file := k.file
	k.mu.Unlock()
	info := client.Keys{File: file.path, Keys: []client.Key{}}
	for _, s := range k.node.Keys() {
		key := client.Key{ID: s.ID.String(), Held: s.Held, Primary: s.Primary, Missing: describe.Refs(s.Missing), Using: describe.Refs(s.Using), Accepting: describe.Refs(s.Accepting)}
		if !s.Heard.IsZero() {
			key.Heard = new(wallclock.Of(s.Heard))
		}
		if i, err := file.find(s.ID); err == nil && s.Held && !file.lines[i].Retired.IsZero() {
			key.Retired = &file.lines[i].Retired
		}
		info.Keys = append(info.Keys, key)
	}
	return info
}

func listMembers(members []selkie.Member) string {
	return cli.ListSome(describe.Refs(members), describe.Called)
}
