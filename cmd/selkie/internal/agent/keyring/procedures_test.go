package keyring

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

var procedureSeeds = flag.Uint64("procedure-seeds", long.Pick[uint64](1, 12), "how many seeds of each procedure that ends access are run")

var procedureAddrs = []string{"10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946"}

// A host has the files, the node and the keyring of one agent. Its node is nil while it is stopped.
type host struct {
	t         *testing.T
	network   *mem.Network
	addr, dir string
	hasState  bool // it has a data directory
	node      *selkie.Node
	keys      *Keyring
}

func (h *host) path(name string) string { return filepath.Join(h.dir, name) }

func (h *host) write(name string, parts ...[]byte) {
	assert.Must(h.t, os.WriteFile(h.path(name), slices.Concat(parts...), 0o600))
}

func (h *host) has(name string) bool {
	_, err := os.Stat(h.path(name))
	return err == nil
}

func (h *host) start() {
	var dataDir string
	if h.hasState {
		dataDir = h.path("data")
	}
	var file *File
	var keys []selkie.Key
	if h.has("key") {
		saved, err := ReadFile(h.path("key"), false)
		assert.Must(h.t, err)
		file, err = saved.WithoutEarlierDrops(dataDir, func(string, ...any) {})
		assert.Must(h.t, err)
		keys, _ = file.Accepted(time.Now())
	}
	options := []func(*selkie.Config){nodetest.Seeds(procedureAddrs...), func(c *selkie.Config) {
		c.Keys = keys
		c.DataDir = dataDir
	}}
	if h.has("ca.crt") {
		files, err := tcp.Files(h.path("tls.crt"), h.path("tls.key"), h.path("ca.crt"), certtest.Peer)
		assert.Must(h.t, err)
		options = append(options, nodetest.OverTCP(h.t, tcp.Config{TLS: files}))
	}
	node := nodetest.Start(h.t, h.network, h.addr, options...)
	h.node, h.keys = node, &Keyring{log: slog.New(slog.DiscardHandler), file: file, now: time.Now, quiet: 10 * time.Second}
	h.keys.announce = insight.Of(node).SetRetiredKeys
	h.keys.attach(node, keys)
	h.t.Cleanup(h.keys.Close)
}

func (h *host) stop(leaves bool) {
	if h.node == nil {
		return
	}
	h.keys.Close()
	if leaves {
		ctx, cancel := context.WithTimeout(h.t.Context(), 5*time.Second)
		defer cancel()
		_ = h.node.Leave(ctx) // nobody may be there to hear it
	}
	assert.Must(h.t, h.node.Close())
	h.node = nil
}

func (h *host) restart() {
	h.stop(true)
	h.start()
}

// reload reads the key file again. Like every other step, it may be refused.
func (h *host) reload() {
	if file, err := ReadFile(h.path("key"), false); err == nil && h.node != nil {
		_, _ = h.keys.Reload(file)
	}
}

// check returns the answer of the API to the last step of a procedure.
func (h *host) check(request api.AccessRequest) (report access.Report) {
	request.Members = len(procedureAddrs)
	body, err := json.Marshal(request)
	assert.Must(h.t, err)
	w := httptest.NewRecorder()
	server.New(h.node, server.Config{}).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "http://localhost/api/v1/access", bytes.NewReader(body)))
	assert.Equal(h.t, "the status of the check", w.Code, http.StatusOK)
	assert.Must(h.t, json.Unmarshal(w.Body.Bytes(), &report))
	return report
}

// A procedure is one of docs/agent/encryption.md. Each of its steps is meant to be taken on all
// hosts before the next.
type procedure struct {
	prepare  func(*host)
	steps    []func(*host)
	mishap   func(*host) // may happen at any time; nil if there is none
	check    api.AccessRequest
	outsider func(*selkie.Config)
}

// command returns a step that only a running agent can take.
func command(run func(*Keyring) error) func(*host) {
	return func(h *host) {
		if h.node != nil && h.keys.HasFile() {
			_ = run(h.keys) // a refusal is one way to skip the step
		}
	}
}

func keySteps(old, next selkie.Key, force bool, grace time.Duration) []func(*host) {
	return []func(*host){
		command(func(k *Keyring) error { return k.add(next, false) }),
		command(func(k *Keyring) error { return k.use(next.ID(), force) }),
		command(func(k *Keyring) error { return k.retire(old.ID(), force, grace) }),
	}
}

func firstKeyProcedure(_ *testing.T, r *rand.Rand) procedure {
	createFile := func(h *host) {
		if !h.has("key") {
			h.write("key", []byte("none\n"))
		}
		h.reload()
	}
	return procedure{
		prepare:  func(*host) {},
		steps:    append([]func(*host){createFile}, keySteps(selkie.NoKey(), selkie.NewKey(), r.IntN(2) == 0, 0)...),
		check:    api.AccessRequest{RefusesKey: "none"},
		outsider: func(*selkie.Config) {},
	}
}

func rotationProcedure(_ *testing.T, r *rand.Rand) procedure {
	old := selkie.NewKey()
	return procedure{
		prepare:  func(h *host) { h.write("key", []byte(old.Reveal())) },
		steps:    keySteps(old, selkie.NewKey(), r.IntN(2) == 0, time.Duration(r.IntN(2))*10*time.Second),
		mishap:   command(func(k *Keyring) error { return k.retire(old.ID(), true, 24*time.Hour) }),
		check:    api.AccessRequest{RefusesKey: old.ID().String()},
		outsider: nodetest.WithKeys(old),
	}
}

func revocationProcedure(t *testing.T, r *rand.Rand) procedure {
	ca := certtest.NewCA("ca")
	stolen, downloads := ca.Issue(certtest.Member()), [][]byte{nil, []byte("<html>"), ca.Revoke()}
	list := ca.Revoke(stolen)
	return procedure{
		prepare:  func(h *host) { ca.Issue(certtest.Member()).Write(h.dir, ca) },
		steps:    []func(*host){func(h *host) { h.write("ca.crt", ca.PEM(), list) }},
		mishap:   func(h *host) { h.write("ca.crt", ca.PEM(), downloads[r.IntN(len(downloads))]) },
		check:    api.AccessRequest{RefusesCertificate: string(stolen.PEM())},
		outsider: nodetest.OverTLS(t, stolen, ca),
	}
}

func changeOfCAProcedure(t *testing.T, _ *rand.Rand) procedure {
	old, next := certtest.NewCA("old"), certtest.NewCA("next")
	renew := func(h *host) {
		own := next.Issue(certtest.Member())
		h.write("tls.crt", own.PEM())
		h.write("tls.key", own.KeyPEM())
	}
	return procedure{
		prepare: func(h *host) { old.Issue(certtest.Member()).Write(h.dir, old) },
		steps: []func(*host){
			func(h *host) { h.write("ca.crt", old.PEM(), next.PEM()) }, renew, func(h *host) { h.write("ca.crt", next.PEM()) },
		},
		check:    api.AccessRequest{RefusesCertificate: string(old.PEM())},
		outsider: nodetest.OverTLS(t, old.Issue(certtest.Member()), old, next),
	}
}

// An action is a step on one host.
type action struct {
	name string
	do   func(*host)
	on   *host
}

// plan returns the actions of a procedure in their order, with some mistakes.
func (p procedure) plan(r *rand.Rand, hosts []*host, mistakes int) (actions []action) {
	for i, step := range p.steps {
		for _, h := range hosts {
			actions = append(actions, action{fmt.Sprint("step ", i+1), step, h})
		}
	}
	events := []action{
		{name: "restart", do: (*host).restart}, {name: "reload", do: (*host).reload},
		{name: "leave", do: func(h *host) { h.stop(true) }}, {name: "crash", do: func(h *host) { h.stop(false) }},
	}
	if p.mishap != nil {
		events = append(events, action{name: "mishap", do: p.mishap}, action{name: "mishap", do: p.mishap})
	}
	for range mistakes {
		i, k := r.IntN(len(actions)), r.IntN(len(actions))
		switch r.IntN(4) {
		case 0:
			actions[i].name, actions[i].do = "skipped "+actions[i].name, func(*host) {}
		case 1:
			actions = slices.Insert(actions, k+1, actions[i])
		case 2:
			actions[i], actions[k] = actions[k], actions[i]
		default:
			event := events[r.IntN(len(events))]
			event.on = hosts[r.IntN(len(hosts))]
			actions = slices.Insert(actions, k+1, event)
		}
	}
	return actions
}

// admitting returns the hosts that answer an outsider, or list it.
func admitting(t *testing.T, hosts []*host, outsider func(*selkie.Config)) (addrs []string) {
	node := nodetest.Start(t, hosts[0].network, "10.0.0.9:7946", outsider, nodetest.Seeds(procedureAddrs...))
	time.Sleep(15 * time.Second)
	for _, h := range hosts {
		_, isListed := h.node.Member(node.Self().Addr())
		_, hasAnswered := node.Member(h.node.Self().Addr())
		if isListed || hasAnswered {
			addrs = append(addrs, h.addr)
		}
	}
	return addrs
}

// runProcedure returns whether the check on any host has said that the procedure is finished.
func runProcedure(t *testing.T, seed uint64, create func(*testing.T, *rand.Rand) procedure) (isFinished bool) {
	r, network, mistakes := rand.New(rand.NewPCG(seed, 0)), mem.NewNetwork(), int(seed%6)
	p := create(t, r)
	var hosts []*host
	for _, addr := range procedureAddrs {
		h := &host{t: t, network: network, addr: addr, dir: t.TempDir(), hasState: r.IntN(4) == 0}
		p.prepare(h)
		h.start()
		hosts = append(hosts, h)
	}
	time.Sleep(5 * time.Second)
	if hosts[0].check(p.check).IsFinished {
		t.Fatal("the check passes before the first step")
	}
	for _, a := range p.plan(r, hosts, mistakes) {
		t.Logf("%s on %s", a.name, a.on.addr)
		a.do(a.on)
		time.Sleep(12 * time.Second)
	}
	for _, h := range hosts {
		if h.node == nil {
			continue
		}
		report := h.check(p.check)
		t.Logf("%s finds %+v", h.addr, report.Findings)
		isFinished = isFinished || report.IsFinished
		if mistakes == 0 && !report.IsFinished {
			t.Error("the check fails although every step was taken")
		}
	}
	for _, h := range hosts { // stopped members return, and access must also stay ended after a restart
		h.restart()
	}
	if addrs := admitting(t, hosts, p.outsider); isFinished && len(addrs) > 0 {
		t.Errorf("the check has passed, but %v admit the outsider", addrs)
	}
	return isFinished
}

func TestOutsiderIsRefusedOrTheCheckFails(t *testing.T) { runProcedures(t, 0, *procedureSeeds) }

// runProcedures runs each procedure with the seeds from first up to end.
func runProcedures(t *testing.T, first, end uint64) {
	for name, create := range map[string]func(*testing.T, *rand.Rand) procedure{
		"first key": firstKeyProcedure, "rotation": rotationProcedure, "revocation": revocationProcedure, "change of CA": changeOfCAProcedure,
	} {
		t.Run(name, func(t *testing.T) {
			finished := 0
			for seed := first; seed < end; seed++ {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						if runProcedure(t, seed, create) {
							finished++
						}
					})
				})
			}
			t.Logf("%d of %d runs were finished", finished, end-first)
		})
	}
}

// TestOutsiderIsAdmittedBeforeEachProcedure shows that the test above would notice an outsider.
func TestOutsiderIsAdmittedBeforeEachProcedure(t *testing.T) {
	for _, create := range []func(*testing.T, *rand.Rand) procedure{firstKeyProcedure, rotationProcedure, revocationProcedure, changeOfCAProcedure} {
		synctest.Test(t, func(t *testing.T) {
			p, h := create(t, rand.New(rand.NewPCG(0, 0))), &host{t: t, network: mem.NewNetwork(), addr: procedureAddrs[0], dir: t.TempDir()}
			p.prepare(h)
			h.start()
			assert.Equal(t, "the hosts that admit it", admitting(t, []*host{h}, p.outsider), procedureAddrs[:1])
		})
	}
}
