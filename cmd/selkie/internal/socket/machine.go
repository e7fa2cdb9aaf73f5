package socket

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/durable"
)

// A machine has the directories in which one user looks for the sockets of agents. A socket is
// named after the port of its agent, and its directory belongs to the user of the agent.
type machine struct {
	user int
	run  string // /run
	// runtime is $XDG_RUNTIME_DIR, and temp is $TMPDIR and /tmp. A service has
	// other ones than a login shell.
	runtime string
	temp    []string
	service bool // we were started with RuntimeDirectory=selkie
	isInit  bool // we are process 1, as in a container
}

// thisMachine returns the directories for this process.
func thisMachine() machine {
	m := machine{user: os.Geteuid(), run: "/run", runtime: os.Getenv("XDG_RUNTIME_DIR"), temp: []string{os.TempDir(), "/tmp"}}
	m.service = slices.Contains(filepath.SplitList(os.Getenv("RUNTIME_DIRECTORY")), m.serviceDir())
	m.isInit = os.Getpid() == 1
	return m
}

// serviceDir is the directory that systemd gives a service with
// RuntimeDirectory=selkie. Only root can make it.
func (m machine) serviceDir() string { return filepath.Join(m.run, "selkie") }

// ServiceDir returns the directory for the socket of a systemd service. Only root can make it.
func ServiceDir() string { return thisMachine().serviceDir() }

// shared returns the directories in which each user makes a directory for its own sockets. The
// service directory is one of them if a container has a volume there, which belongs to root and is
// open to all.
func (m machine) shared() []string {
	info, err := os.Lstat(m.serviceDir())
	if err == nil && info.IsDir() && safefile.Owner(info) == 0 && info.Mode().Perm()&0o002 != 0 {
		return append(slices.Clone(m.temp), m.serviceDir())
	}
	return m.temp
}

// dirs returns the directories for our own agents, in the order in which a starting agent tries
// them.
func (m machine) dirs() []string {
	if m.user < 0 { // Windows has no user IDs, and gives each user a temporary directory
		return []string{filepath.Join(m.temp[0], "selkie")}
	}
	var dirs []string
	if m.service {
		dirs = append(dirs, m.serviceDir())
	}
	// After sudo or su this may be the directory of another user.
	if info, err := os.Stat(m.runtime); err == nil && safefile.Owner(info) == m.user {
		dirs = append(dirs, filepath.Join(m.runtime, "selkie"))
	}
	for _, temp := range m.shared() {
		dirs = append(dirs, filepath.Join(temp, fmt.Sprintf("selkie-%d", m.user)))
	}
	dirs = append(dirs, m.serviceDir(), filepath.Join(m.run, "user", strconv.Itoa(m.user), "selkie"))
	var once []string
	for _, dir := range dirs {
		if !slices.Contains(once, dir) {
			once = append(once, dir)
		}
	}
	return once
}

// ErrNoDirectory means that none of the default directories can hold the socket of an agent.
var ErrNoDirectory = errors.New("no directory for a socket")

// take returns the directory for the socket of a new agent: the first that is usable, and that
// other users cannot replace. name is the file name of the socket.
//
// If there is none, process 1 accepts a usable directory whose parent is open to all. An emptyDir
// volume of Kubernetes is such a parent, but only the containers that mount it can reach it.
func (m machine) take(name string) (string, error) {
	var refused, replaceable []string
	for _, dir := range m.dirs() {
		err := m.prepare(dir, name)
		if err == nil {
			if err = safefile.CheckPath(dir); err == nil {
				return dir, nil
			}
			replaceable = append(replaceable, dir)
		}
		refused = append(refused, fmt.Sprintf("%s (%v)", dir, reason(err)))
	}
	if m.isInit && len(replaceable) > 0 {
		return replaceable[0], nil
	}
	return "", fmt.Errorf("%w: tried %s: name a socket with --admin, or provide a writable temporary directory (in a container, a tmpfs or an emptyDir at /tmp)",
		ErrNoDirectory, strings.Join(refused, ", "))
}

// CheckOwn returns [ErrNoDirectory] if [Own] would find no directory. It creates nothing.
func CheckOwn(name string) error {
	m := thisMachine()
	for _, dir := range m.dirs() {
		existing := dir
		for !safefile.Exists(existing) && existing != filepath.Dir(existing) {
			existing = filepath.Dir(existing)
		}
		isUsable := len(filepath.Join(dir, name)) <= maxPath && durable.CheckDir(dir) == nil && (existing != dir || belongs(dir, m.user) == nil)
		if isUsable && (m.isInit || safefile.CheckPath(existing) == nil && !isReplaceableIn(existing)) {
			return nil
		}
	}
	return fmt.Errorf("%w: tried %s", ErrNoDirectory, strings.Join(m.dirs(), ", "))
}

// isReplaceableIn reports whether every user can replace what is created in a directory.
func isReplaceableIn(dir string) bool {
	info, err := os.Stat(dir)
	return err == nil && os.PathSeparator == '/' && info.Mode()&(fs.ModeSticky|0o002) == 0o002
}

// prepare makes a directory if it is missing. It returns an error unless the directory is ours, and
// we can create a socket with a name in it.
func (m machine) prepare(dir, name string) error {
	if len(filepath.Join(dir, name)) > maxPath {
		return errors.New("too long for a socket")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := belongs(dir, m.user); err != nil {
		return err
	}
	if err := durable.CheckDir(dir); err != nil {
		return cmp.Or(errors.Unwrap(err), err) // the caller names the directory
	}
	return nil
}

// belongs returns an error unless dir is a directory of a user, and other users cannot write to it.
func belongs(dir string, user int) error {
	info, err := os.Lstat(dir)
	switch {
	case err != nil:
		return err
	case !info.IsDir():
		return errors.New("not a directory")
	case safefile.Owner(info) != user:
		return fmt.Errorf("belongs to user %s", safefile.UserName(safefile.Owner(info)))
	case info.Mode().Perm()&0o022 != 0 && os.PathSeparator == '/':
		return fmt.Errorf("others may write to it, mode %04o", info.Mode().Perm())
	}
	return nil
}

// reason returns an error without its path.
func reason(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	return err
}

// A SearchResult has the agents that run on a machine.
type SearchResult struct {
	Agents []Endpoint
	Other  string   // the user of the agents, if only root may use them for that user
	Looked []string // searched directories without agents
	// MayUseApp says that this user could use the app socket of the system's service, if it ran.
	MayUseApp bool
}

// Search finds the running agents whose sockets have a name, which may be a pattern.
func Search(name string) SearchResult { return thisMachine().look(name) }

// look finds the agents by the name of their sockets, which may be a pattern. It returns those of
// the first directory that has any. If there is none, root also finds the agents of other users,
// and any other user finds the app socket.
func (m machine) look(name string) SearchResult {
	var s SearchResult
	for _, dir := range m.dirs() {
		user := m.user
		if info, err := os.Lstat(dir); err == nil && dir == m.serviceDir() {
			user = safefile.Owner(info)
		}
		agents, err := answering(dir, user, name)
		if len(agents) > 0 {
			return SearchResult{Agents: agents}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			dir = fmt.Sprintf("%s (%v)", dir, reason(err))
		}
		s.Looked = append(s.Looked, dir)
	}
	if m.user != 0 {
		s.Agents, s.MayUseApp = m.appSockets(name)
		return s
	}
	for _, pattern := range m.others() {
		dirs, _ := filepath.Glob(pattern) // the pattern is valid
		for _, dir := range dirs {
			user, err := userOf(dir)
			if err != nil || user == m.user {
				continue
			}
			if agents, _ := answering(dir, user, name); len(agents) > 0 {
				s.Agents, s.Other = append(s.Agents, agents...), safefile.UserName(user)
			}
		}
		s.Looked = append(s.Looked, pattern)
	}
	return s
}

// others returns patterns for the directories of all users.
func (m machine) others() []string {
	patterns := []string{filepath.Join(m.run, "user", "*", "selkie")}
	for _, temp := range m.shared() {
		patterns = append(patterns, filepath.Join(temp, "selkie-*"))
	}
	return slices.Compact(patterns)
}

// userOf returns the user in the name of a directory: 1000 for /run/user/1000/selkie and
// /tmp/selkie-1000.
func userOf(dir string) (int, error) {
	name, ok := strings.CutPrefix(filepath.Base(dir), "selkie-")
	if !ok {
		name = filepath.Base(filepath.Dir(dir))
	}
	return strconv.Atoi(name)
}

// answering returns the running agents in the directory of a user.
func answering(dir string, user int, name string) (agents []Endpoint, err error) {
	if err := belongs(dir, user); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if matched, _ := filepath.Match(name, e.Name()); !matched {
			continue
		}
		at := Endpoint{Network: "unix", Addr: filepath.Join(dir, e.Name())}
		peer, failed := at.probe()
		if errors.Is(failed, fs.ErrPermission) {
			err = failed
		}
		if failed == nil && (peer == user || peer == 0) {
			agents = append(agents, at)
		}
	}
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("only for user %s", safefile.UserName(user))
	}
	return agents, err
}
