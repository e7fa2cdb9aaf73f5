package selkie

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/machine"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Files in [Config.DataDir].
const (
	stateFile    = "state"
	mapsFileName = "maps"
	lockFile     = "lock"
)

// storeEvery is how often a changed state is written at most, and when a failed write is tried
// again. The first few times are sooner, because a new member has most to lose.
const storeEvery = 10 * time.Second

// storage saves the state in [Config.DataDir]. It is nil without a directory.
type storage struct {
	*loop
	ours     *credentials
	path     string
	lock     io.Closer // nil if there are no locks
	keep     func(path string, mode fs.FileMode, content []byte) error
	problems *problems
	names    *replica.Metadata
	maps     *mapsFile
	loaded   []byte // the field Maps of the saved state, until connect

	// Owned by the loop.
	changed  bool // since it was written
	writing  bool
	next     swim.Instant // when it may be written again
	count    uint64       // of snapshots
	mapsFail bool         // ProblemStorage is about the maps
	unsaved  error        // of the maps, at the end

	disk    chan struct{} // has a token while the state is written
	written uint64        // number of the latest snapshot that was tried, guarded by disk
}

// openStorage locks the directory, and returns the state in it, or nil if there is none.
func openStorage(cfg Config, l *loop, ours *credentials, problems *problems) (*storage, *savedState, error) {
	if cfg.DataDir == "" {
		return nil, nil, nil
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("selkie: Config.DataDir: %w", err)
	}
	lock, err := durable.Lock(filepath.Join(cfg.DataDir, lockFile))
	switch {
	case errors.Is(err, durable.ErrLocked):
		return nil, nil, fmt.Errorf("%w: %s", ErrDataDirInUse, cfg.DataDir)
	case errors.Is(err, errors.ErrUnsupported):
		cfg.Log.Warn("the data directory cannot be locked: see to it that no other node uses it", "dir", cfg.DataDir)
	case err != nil:
		return nil, nil, fmt.Errorf("selkie: Config.DataDir: %w", err)
	}
	s := &storage{loop: l, ours: ours, path: filepath.Join(cfg.DataDir, stateFile), lock: lock, problems: problems, changed: true, disk: make(chan struct{}, 1)}
	saved, err := s.load(cfg)
	if err != nil {
		s.close()
		return nil, nil, fmt.Errorf("selkie: Config.DataDir: %w", err)
	}
	return s, saved, nil
}

// load returns the state in the directory. A useless one is set aside with a warning, so that the
// node starts without it and nothing is lost. One of a later format is an error, and stays as it is.
func (s *storage) load(cfg Config) (*savedState, error) {
	content, err := durable.Load(s.path)
	saved := &savedState{}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err == nil:
		if err = saved.read(content, cfg); saved.Cluster == cfg.Cluster {
			s.loaded = saved.Maps // whatever the keys are
		}
		if err == nil {
			return saved, nil
		}
	case !errors.Is(err, durable.ErrDamaged):
		return nil, err // it may be good, and cannot be read
	}
	name, failed := durable.SetAside(s.path)
	if failed != nil {
		return nil, fmt.Errorf("%w, which is of no use: %w", failed, err)
	}
	cfg.Log.Warn("the saved state cannot be used: it was set aside, and the node starts without it", "reason", err, "file", name)
	return nil, nil
}

// connect loads the maps into a store, and saves it and the metadata from now on.
func (s *storage) connect(cfg Config, host machine.Machine, store *replica.Store, names *replica.Metadata) (err error) {
	s.keep = func(path string, mode fs.FileMode, content []byte) error {
		if _, err := host.Write(len(content)); err != nil {
			return err
		}
		return durable.Store(path, mode, content)
	}
	s.maps, err = openMaps(cfg, host, store, s.loaded, s.problems)
	s.names, s.loaded = names, nil
	return err
}

// diagnose reports maps that are not saved. The loop calls it now and then.
func (s *storage) diagnose(now time.Time) {
	if s == nil {
		return
	}
	err := s.maps.Err()
	if err != nil {
		s.problems.begin(now, ProblemStorage, fmt.Sprintf("the maps cannot be written: %v", err))
	} else if s.mapsFail {
		s.changed, s.next = true, s.clock() // the problem ends if the state can be written, too
	}
	s.mapsFail = err != nil
}

// touch notes that the state has changed.
func (s *storage) touch() {
	if s != nil {
		s.changed = true
	}
}

// due returns when to write the state.
func (s *storage) due() swim.Instant {
	if s == nil || !s.changed || s.writing {
		return never
	}
	return s.next
}

// store writes the state beside the loop if it is due. The loop calls it.
func (s *storage) store() {
	if s == nil || !s.begin(s.clock()) {
		return
	}
	write := s.snapshot()
	s.workers.Go(func() {
		err := s.await(write)
		s.report(func() { s.end(err) })
	})
}

// begin reports whether to write the state now. The caller does, and then calls end.
func (s *storage) begin(now swim.Instant) bool {
	if s.writing && now > s.next.Add(storeEvery) {
		s.problems.begin(time.Now(), ProblemStorage, slowDisk)
	}
	if s.due() > now {
		return false
	}
	s.changed, s.writing = false, true
	s.next = now.Add(min(time.Duration(s.count+1)*time.Second, storeEvery))
	return true
}

// end takes the result of write.
func (s *storage) end(err error) {
	s.writing = false
	if err != nil {
		s.changed = true // so that it is tried again
	}
}

// snapshot returns a function that writes the state of this moment, unless a later one was written
// before. The function waits for the disk. Any goroutine may call it.
func (s *storage) snapshot() (write func() error) {
	s.count++
	state, number := savedStateOf(s.core, s.ours), s.count
	state.Maps = s.names.Snapshot()
	return func() error { return s.write(state, number) }
}

func (s *storage) write(state *savedState, number uint64) error {
	s.disk <- struct{}{}
	defer func() { <-s.disk }()
	if number < s.written {
		return nil
	}
	s.written = number
	if earlier := s.maps.unmigrated(); earlier != nil {
		state.Maps = earlier
	}
	content, err := json.Marshal(state)
	if err == nil {
		err = s.keep(s.path, 0o600, content)
	}
	if err != nil {
		s.problems.begin(time.Now(), ProblemStorage, fmt.Sprintf("the state cannot be written: %v", err))
		return err
	}
	if s.maps.Err() == nil {
		s.problems.end(time.Now(), ProblemStorage)
	}
	return nil
}

// lastWrite is how long the disk has to answer when the node is closed.
const lastWrite = 5 * time.Second

const slowDisk = "the state is not written: the disk does not answer"

var errSlowDisk = errors.New(slowDisk)

// await returns the result of a function that waits for the disk. If the node is closed it gives up
// after lastWrite, and the function ends when the disk lets it.
func (s *storage) await(write func() error) error {
	written := make(chan error, 1)
	go func() { written <- write() }()
	select {
	case err := <-written:
		return err
	case <-s.ctx.Done():
	}
	select {
	case err := <-written:
		return err
	case <-time.After(lastWrite):
		return errSlowDisk
	}
}

// finish writes the last state and unlocks the directory. The loop calls it at its end.
func (s *storage) finish() {
	if s == nil {
		return
	}
	write, saved := s.snapshot(), make(chan error, 1)
	err := s.await(func() error {
		defer s.close()
		saved <- s.maps.finish()
		return write()
	})
	select {
	case failed := <-saved:
		s.unsaved = unsavedError(failed)
	default:
		s.unsaved = unsavedError(errSlowDisk)
	}
	if errors.Is(err, errSlowDisk) { // others were reported
		s.problems.begin(time.Now(), ProblemStorage, slowDisk)
	}
}

// close unlocks the directory.
func (s *storage) close() {
	if s != nil && s.lock != nil {
		s.lock.Close()
	}
}

// A savedState is the content of the file. It holds no type of the API, so that a change there cannot
// change the file.
type savedState struct {
	Addr       netip.AddrPort `json:"addr"`
	Generation uint64         `json:"generation"`
	Cluster    string         `json:"cluster"`
	Keys       []string       `json:"keys,omitempty"` // IDs; the first one sealed
	Members    []savedMember  `json:"members"`
	Maps       []byte         `json:"maps,omitempty"` // see [replica.Metadata.Snapshot]
}

type savedMember struct {
	savedID
	Incarnation uint64      `json:"incarnation,omitempty"`
	State       savedStatus `json:"state"`
	Metadata    uint64      `json:"metadata,omitempty"`
	By          []savedID   `json:"by,omitempty"`
	Remaining   uint32      `json:"remaining,omitempty"`
}

// A savedStatus is the state of a member in the file.
type savedStatus string

var savedStatuses = [...]savedStatus{Alive: "alive", Suspect: "suspect", Down: "down", Left: "left"}

// UnmarshalJSON reads a word, or the number that b2bd704 wrote for it.
func (s *savedStatus) UnmarshalJSON(text []byte) error {
	switch string(text) {
	case `"alive"`, "0":
		*s = "alive"
	case `"suspect"`, "1":
		*s = "suspect"
	case `"down"`, "2":
		*s = "down"
	case `"left"`, "3":
		*s = "left"
	default:
		return fmt.Errorf("%.40s is not the state of a member", text)
	}
	return nil
}

// state returns the state. For an unknown status it is one that the core refuses.
func (s savedStatus) state() State { return State(slices.Index(savedStatuses[:], s)) }

type savedID struct {
	Addr       netip.AddrPort `json:"addr"`
	Generation uint64         `json:"generation"`
}

func saveID(id ID) savedID { return savedID{id.Addr().AddrPort(), id.Generation()} }

func (s savedID) id() (ID, error) { return swim.NewID(s.Addr, s.Generation) }

// restore hands the state to a new core.
func (s *savedState) restore(l *loop) {
	var active []ID
	before, _ := swim.NewID(s.Addr, s.Generation) // zero if it is invalid
	follows := before.Addr() == l.core.Self().ID.Addr()
	err := l.core.Apply(func(yield func(swim.Update[ID]) bool) {
		if follows && !yield(swim.Update[ID]{Member: swim.Member[ID]{ID: before}}) {
			return // members that look for our previous generation find this one
		}
		for _, m := range s.Members {
			id, err := m.id()
			if err != nil || id.Addr() == l.core.Self().ID.Addr() {
				continue
			}
			u := swim.Update[ID]{Member: swim.Member[ID]{ID: id, Incarnation: swim.Incarnation(m.Incarnation), State: m.State.state(), Metadata: m.Metadata}, Remaining: m.Remaining}
			for _, by := range m.By {
				if id, err := by.id(); err == nil {
					u.By = append(u.By, id)
				}
			}
			if u.Active() {
				active = append(active, id)
			}
			if !yield(u) {
				return
			}
		}
	}, false, l.out)
	if err != nil {
		l.log.Warn("some saved members were not restored", "error", err)
	}
	// Contact a few members at once, before others suspect us.
	for _, id := range active[:min(len(active), 3)] {
		l.ignore(l.core.Announce(id, l.out))
	}
	l.log.Info("restored", "members", len(s.Members))
}

// savedStateOf returns the state of a core.
func savedStateOf(core *swim.Core[ID, swim.Addr], ours *credentials) *savedState {
	self := core.Self().ID
	s := &savedState{Addr: self.Addr().AddrPort(), Generation: self.Generation(), Cluster: ours.cluster}
	for _, id := range ours.keys {
		s.Keys = append(s.Keys, id.String())
	}
	for u := range core.State() {
		if u.ID == self {
			continue
		}
		m := savedMember{savedID: saveID(u.ID), Incarnation: uint64(u.Incarnation), State: savedStatuses[u.State], Metadata: u.Metadata, Remaining: u.Remaining}
		for _, by := range u.By {
			m.By = append(m.By, saveID(by))
		}
		s.Members = append(s.Members, m)
	}
	return s
}

// read parses a state. It returns an error if this node cannot use it.
func (s *savedState) read(content []byte, cfg Config) error {
	if err := json.Unmarshal(content, s); err != nil {
		return err
	}
	if s.Cluster != cfg.Cluster {
		return fmt.Errorf("it is of cluster %q, and this node of %q", s.Cluster, cfg.Cluster)
	}
	var ours []string
	for _, k := range cfg.Keys {
		ours = append(ours, k.ID().String())
	}
	if len(s.Keys) > 0 && !slices.ContainsFunc(s.Keys, func(id string) bool { return slices.Contains(ours, id) }) {
		return fmt.Errorf("it was saved with keys %v, of which this node has none: its keys are %v", s.Keys, ours)
	}
	return nil
}
