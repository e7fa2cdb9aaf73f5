package nodes

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/transport/mem"
)

// keeping lets a node keep its state in a directory.
func keeping(dir string) func(*selkie.Config) { return func(c *selkie.Config) { c.DataDir = dir } }

// TestUselessStateIsSetAside: it stays to be looked at, the log says why, and the
// member begins anew.
func TestUselessStateIsSetAside(t *testing.T) {
	t.Parallel()
	same := func(*selkie.Config) {}
	for name, test := range map[string]struct {
		damage func([]byte) []byte
		change func(*selkie.Config)
		says   string
	}{
		"torn":         {func(b []byte) []byte { return b[:len(b)/2] }, same, "damaged file"},
		"empty":        {func([]byte) []byte { return nil }, same, "damaged file"},
		"one bit":      {func(b []byte) []byte { b[len(b)/3] ^= 4; return b }, same, "damaged file"},
		"not a state":  {func([]byte) []byte { return durable.Seal([]byte("[]")) }, same, "cannot unmarshal"},
		"bad member":   {func([]byte) []byte { return durable.Seal([]byte(`{"members":[{"state":4}]}`)) }, same, "4 is not the state"},
		"new keys":     {nil, nodetest.WithKeys(parttest.KeyB), "it was saved with keys [" + parttest.KeyA.ID().String() + "], of which this node has none: its keys are [" + parttest.KeyB.ID().String()},
		"no keys":      {nil, nodetest.WithKeys(), "of which this node has none"},
		"new cluster":  {nil, func(c *selkie.Config) { c.Cluster = "other" }, `it is of cluster \"\", and this node of \"other\"`},
		"another wire": {nil, func(c *selkie.Config) { c.Wire, c.Keys = selkie.WireFoca, nil }, "of which this node has none"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				dir := t.TempDir()
				nodetest.SealedCluster(t, network, 2)
				nodetest.Start(t, network, parttest.Addr(9), nodetest.WithKeys(parttest.KeyA), keeping(dir), nodetest.Seeds(parttest.Addr(0))).Close()
				path := filepath.Join(dir, statefile.Name)
				content, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				if test.damage != nil {
					content = test.damage(content)
				}
				if err := os.WriteFile(path, content, 0o600); err != nil {
					t.Fatal(err)
				}
				var said bytes.Buffer
				n := nodetest.Start(t, network, parttest.Addr(9), nodetest.WithKeys(parttest.KeyA), keeping(dir), test.change, func(c *selkie.Config) {
					c.Log = slog.New(slog.NewTextHandler(&said, nil))
				})
				nodetest.WantStates(t, n, selkie.Alive, 1)
				n.Close()
				aside, _ := filepath.Glob(path + ".aside-*")
				if len(aside) != 1 || !strings.Contains(said.String(), test.says) || !strings.Contains(said.String(), aside[0]) {
					t.Fatalf("set aside: %v; said: %s", aside, said.String())
				}
				if got, err := os.ReadFile(aside[0]); err != nil || !bytes.Equal(got, content) {
					t.Errorf("set aside %q, %v", got, err)
				}
				if _, err := durable.Load(path); err != nil {
					t.Errorf("the new state: %v", err)
				}
			})
		})
	}
}

// TestStateIsWrittenWhenTheDiskAllowsItAgain, though nothing changes any more.
func TestStateIsWrittenWhenTheDiskAllowsItAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		dir := t.TempDir()
		n := nodetest.Start(t, network, parttest.Addr(0), keeping(dir))
		time.Sleep(time.Minute)
		synctest.Wait() // a write begins at this moment
		path := filepath.Join(dir, statefile.Name)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(path, 0o700); err != nil { // no file replaces a directory
			t.Fatal(err)
		}
		nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		synctest.Sleep(5 * time.Minute)
		problems := n.Problems()
		if len(problems) != 1 || problems[0].Kind != selkie.ProblemStorage || !strings.Contains(problems[0].Text, path) {
			t.Errorf("problems: %v", problems)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		time.Sleep(saveInterval + time.Second)
		if problems := n.Problems(); len(problems) != 0 {
			t.Errorf("problems: %v", problems)
		}
		content, err := durable.Load(path)
		var s statefile.State
		if err := errors.Join(err, json.Unmarshal(content, &s)); err != nil || len(s.Members) != 1 {
			t.Errorf("%v, %s", err, content)
		}
	})
}

// TestDiskThatDoesNotAnswerIsAProblem: a write that began does not end.
// hangingDisk returns a disk whose writes wait for their result from the channel, from the call of
// hang until the channel is closed.
func hangingDisk() (disk testhook.Hooks, hang func(), results chan error) {
	var isHanging atomic.Bool
	results = make(chan error)
	disk.Write = func(size int) (int, error) {
		if isHanging.Load() {
			return size, <-results
		}
		return size, nil
	}
	return disk, func() { isHanging.Store(true) }, results
}

func TestDiskThatDoesNotAnswerIsAProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk, hang, results := hangingDisk()
		network := mem.NewNetwork()
		n := nodetest.StartOn(t, disk, network, 0, keeping(t.TempDir()))
		time.Sleep(30 * time.Second)
		hang()
		nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))) // This changes the state.
		time.Sleep(2 * time.Minute)
		if problems := n.Problems(); len(problems) != 1 || problems[0].Kind != selkie.ProblemStorage {
			t.Errorf("problems: %v", problems)
		}
		results <- errors.New("it was in vain")
		close(results)
		time.Sleep(time.Second)
		if problems := n.Problems(); len(problems) != 0 {
			t.Errorf("problems: %v", problems)
		}
	})
}

// TestCloseDoesNotWaitForADiskThatHangs for more than diskTimeout. Until the disk answers, nobody
// else may use the directory.
func TestCloseDoesNotWaitForADiskThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		dir := t.TempDir()
		disk, hang, answers := hangingDisk()
		n := nodetest.StartOn(t, disk, network, 0, keeping(dir))
		synctest.Sleep(30 * time.Second)
		hang()
		began := time.Now()
		n.Close()
		if took := time.Since(began); took != diskTimeout {
			t.Errorf("Close took %v", took)
		}
		if nodetest.ProblemOf(n, selkie.ProblemStorage) == "" {
			t.Error("it does not say that the state was not written")
		}
		again := func() error {
			conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(0)))
			if err != nil {
				t.Fatal(err)
			}
			n, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, DataDir: dir})
			if err == nil {
				n.Close()
			}
			return err
		}
		if err := again(); !errors.Is(err, selkie.ErrDataDirInUse) {
			t.Errorf("the directory can be used while the disk hangs: %v", err)
		}
		close(answers)
		synctest.Wait()
		if err := again(); err != nil {
			t.Error(err)
		}
	})
}

// An unused transport fails the test if anything is sent.
type unused struct {
	*mem.Conn
	t *testing.T
}

func (u unused) WriteTo([]byte, netip.AddrPort) error {
	u.t.Error("something was sent")
	return nil
}

// TestStartThatFailsSendsNothing, and leaves nothing locked.
func TestStartThatFailsSendsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		dir := t.TempDir()
		first := nodetest.Start(t, network, parttest.Addr(0), keeping(dir))
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		free := t.TempDir()
		for name, test := range map[string]struct {
			change func(*selkie.Config)
			want   error
		}{
			"the directory is used":  {keeping(dir), selkie.ErrDataDirInUse},
			"the directory is none":  {keeping(file), nil},
			"too many tags":          {func(c *selkie.Config) { c.Tags = map[string]string{"a": strings.Repeat("x", 100_000)} }, nil},
			"a seed with port 0":     {nodetest.Seeds("10.0.0.1:0"), nil},
			"an address of no port":  {func(c *selkie.Config) { c.Advertise = "10.0.0.1:port" }, nil},
			"a protocol that is off": {func(c *selkie.Config) { c.Protocol.Period = -1 }, nil},
		} {
			conn, err := network.Listen(netip.MustParseAddrPort(parttest.Addr(1)))
			if err != nil {
				t.Fatal(err)
			}
			cfg := selkie.Config{Transport: unused{conn, t}, DataDir: free, Seeds: []string{parttest.Addr(0)}}
			test.change(&cfg)
			if _, err := selkie.Start(t.Context(), cfg); err == nil || test.want != nil && !errors.Is(err, test.want) {
				t.Errorf("%s: %v", name, err)
			}
		}
		first.Close()
		nodetest.Start(t, network, parttest.Addr(0), keeping(dir))
		nodetest.Start(t, network, parttest.Addr(1), keeping(free))
	})
}
