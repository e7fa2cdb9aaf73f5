package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/api/webui"
	sentences "github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
	"github.com/spf13/cobra"
)

func (a *app) pageCommand() *cobra.Command {
	var nodes int
	var cut, heal time.Duration
	c := &cobra.Command{
		Use:   "page",
		Short: "Serve the page of a simulated cluster",
		Long: `Simulate a cluster with five zones at the speed of real time, and serve the page of
its first node until interrupted. One zone is cut off for a while. The members offer
100 services, and there is a map of 100,000 keys.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if nodes < 5 || nodes > 10000 || cut < 0 || heal <= cut {
				return fail(exitUsage, "--nodes must be from 5 to 10000, and --heal must be after --cut")
			}
			z := newZoned(nodes)
			z.world.After(cut, func() { z.cutOff("eu-c", heal-cut) })
			return a.servePage(c.Context(), z)
		},
	}
	c.Flags().IntVar(&nodes, "nodes", 1000, "size of the cluster")
	c.Flags().DurationVar(&cut, "cut", 10*time.Second, "when the zone is cut off")
	c.Flags().DurationVar(&heal, "heal", 2*time.Minute, "when the partition ends")
	return c
}

const numServices, numKeys = 100, 100_000

// A zoned is a simulated cluster with zones, as its first node sees it.
type zoned struct {
	world    *sim.World
	began    time.Time
	history  sentences.History
	activity sentences.Activity
	entries  map[string][]byte

	mu      sync.Mutex
	members []sentences.Member
	now     time.Time
	stats   swim.Stats
}

func newZoned(nodes int) *zoned {
	p := sim.LAN
	p.Config.Members = nodes
	p.Config.Notify.Suspect, p.Config.Notify.Updated = true, true
	z := &zoned{world: sim.NewReached(1, p, nodes), entries: make(map[string][]byte)}
	z.now = time.Now()
	z.began = z.now.Add(-z.world.Now().Sub(0))
	for i := range nodes {
		zone := []string{"eu-a", "eu-b", "eu-c", "us-a", "us-b"}[i%5]
		z.members = append(z.members, sentences.Member{
			Name: fmt.Sprintf("%s-%d", zone, i), Addr: fmt.Sprint("n", i), State: "alive", Self: i == 0,
			Since: z.began, Version: "simulated", Tags: map[string]string{"zone": zone},
			Services: []sentences.Offer{{Name: fmt.Sprint("service-", i/5%numServices), Addr: fmt.Sprintf("n%d:80", i)}},
		})
		z.activity.Note(z.began, z.members[i])
	}
	for i := range numKeys {
		z.entries[fmt.Sprintf("user/%06d", i)] = fmt.Appendf(nil, `{"shard":%d}`, i%64)
	}
	z.world.Node(0).OnNotify = z.notify
	return z
}

func (z *zoned) wall(t swim.Instant) time.Time { return z.began.Add(t.Sub(0)) }

func (z *zoned) cutOff(zone string, d time.Duration) {
	sides := make(map[bool]sim.Set)
	for i, m := range z.members {
		in := m.Tags["zone"] == zone
		sides[in] = append(sides[in], uint32(i))
	}
	z.world.After(d, z.world.Partition(sides[true], sides[false]).End)
}

func (z *zoned) notify(n swim.Notification[sim.ID]) {
	var cause *sentences.Cause
	switch n.Kind {
	case swim.NotifyUp, swim.NotifyRename, swim.NotifyRefuted:
	case swim.NotifySuspect, swim.NotifyDown:
		cause = &sentences.Cause{Proof: n.Cause.Proof.String()}
		for _, id := range append([]sim.ID{n.Cause.Accuser}, n.Cause.Others[:]...) {
			if id != (sim.ID{}) {
				cause.Accusers = append(cause.Accusers, z.members[id.Node].Addr)
			}
		}
	default:
		return
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	m := &z.members[n.Member.ID.Node]
	m.State, m.Incarnation, m.Since, m.Cause = n.Member.State.String(), uint64(n.Member.Incarnation), z.wall(z.world.Now()), cause
	m.Generation = uint64(z.began.UnixMilli()) + uint64(n.Member.ID.Life) // no process restarts
	offer := sentences.Offer{Name: m.Services[0].Name, Addr: m.Services[0].Addr}
	if n.Kind == swim.NotifyDown {
		offer.Unusable = "down"
	}
	m.Services = []sentences.Offer{offer}
	z.history.Note(m.Since, *m, 0)
	z.activity.Note(m.Since, *m)
}

func (z *zoned) advance(d time.Duration) {
	z.world.Run(d)
	z.mu.Lock()
	defer z.mu.Unlock()
	z.now, z.stats = z.wall(z.world.Now()), z.world.Node(0).Core().Stats()
}

func (z *zoned) scene() (*sentences.Scene, sentences.Agent) {
	z.mu.Lock()
	defer z.mu.Unlock()
	p := z.stats
	scene := z.history.Scene(z.now, slices.Clone(z.members))
	scene.Activity = &z.activity
	return scene, sentences.Agent{
		Cluster: "lab", Started: z.began, Health: p.Health,
		Probes: p.Probes, ProbesFailed: p.ProbesFailed, Pauses: p.Pauses, Refutations: p.Refutations, Renewals: p.Renewals,
	}
}

func (z *zoned) answer(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	var body any
	switch scene, agent := z.scene(); r.PathValue("route") {
	case "overview":
		body = scene.Overview(agent)
	case "health":
		body = scene.Health(agent)
	case "overview/maps":
		body = z.describeMaps(r.URL.Query())
	case "why":
		body, _ = scene.Why(r.URL.Query().Get("member"))
	case "versions":
		body = struct{}{}
	default:
		w.WriteHeader(http.StatusNotImplemented)
		body = map[string]string{"error": "Simulated members answer no requests."}
	}
	_ = json.NewEncoder(w).Encode(body) // the browser may be gone
}

func (z *zoned) describeMaps(query url.Values) any {
	if !query.Has("name") {
		return sentences.ListMaps(map[string]int{"users": len(z.entries)})
	}
	get := func(key string) ([]byte, bool) { return z.entries[key], true }
	source := sentences.MapSource{Keys: maps.Keys(z.entries), Size: len(z.entries), Get: get}
	offset, _ := strconv.Atoi(query.Get("offset")) // Without one, it is 0.
	return sentences.PageOfMap(query.Get("name"), source, sentences.MapQuery{
		Find: query["find"], Offset: offset, Whole: query.Get("whole"),
	})
}

func (a *app) servePage(ctx context.Context, z *zoned) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	webui.Register(mux)
	mux.HandleFunc("/api/v1/{route...}", z.answer)
	s := http.Server{Handler: mux, ReadTimeout: 10 * time.Second}
	defer s.Close()
	failed := make(chan error, 1)
	go func() { failed <- s.Serve(l) }()
	fmt.Fprintf(a.out, "http://%v/\n", l.Addr())
	const step = 100 * time.Millisecond
	for tick := time.Tick(step); ; {
		select {
		case <-tick:
			z.advance(step)
		case err := <-failed:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
