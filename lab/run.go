package main

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"slices"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/spf13/cobra"
)

func (a *app) runCommand() *cobra.Command {
	s := script{seed: 1}
	var v outputFlags
	c := &cobra.Command{
		Use:   "run",
		Short: "Run one cluster with the given faults",
		Long: `Run a cluster in virtual time, and print how fast each change spread. The nodes have
--form to find each other. Then the faults begin, for the time of --for.

K stands for some nodes: 3, 0-4, 0,2,7-9, random:5, all, or rest (all that the same
flag does not name). T is the start of the fault after --form, and D its duration.
Flags for faults can be repeated.`,
		Example: `  lab run --nodes 32 --for 10m --crash 3@1m --loss 0.05
  lab run --nodes 9 --for 5m --partition 0-4/rest@30s+1m
  lab run --nodes 16 --for 5m --profile wan --pause random:2@1m+20s -o json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			plan, err := s.plan(c, a.in)
			if err != nil {
				return err
			}
			return a.plantAndShow(c.Context(), &v, plan)
		},
	}
	s.add(c)
	v.add(c)
	return a.prints(c, "text", "json")
}

// A script has the flags of a run.
type script struct {
	nodes     int
	span      time.Duration
	form      time.Duration
	seed      uint64
	profile   string
	wire      wireFlag
	loss      float64
	duplicate float64
	faults    []faultFlag
	heal      bool
	file      string

	joined int // nodes of --join so far
}

func (s *script) add(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&s.nodes, "nodes", 16, "number of nodes")
	f.DurationVar(&s.span, "for", 5*time.Minute, "virtual time after --form")
	f.DurationVar(&s.form, "form", 30*time.Second, "virtual time for the nodes to find each other")
	f.Var((*seedValue)(&s.seed), "seed", "seed of all random numbers")
	var names []string
	for _, p := range sim.Profiles() {
		names = append(names, p.Name)
	}
	s.profile = names[0]
	f.Var(&choice{&s.profile, names}, "profile", "network and configuration")
	s.wire.of(c, "packet format; with foca, nodes with odd numbers have foca's settings; sealed is encrypted")
	f.Float64Var(&s.loss, "loss", 0, "probability that a packet is lost")
	f.Float64Var(&s.duplicate, "duplicate", 0, "probability that a packet arrives twice")
	for i := range faultVerbs {
		f.Var(&faultFlags{&faultVerbs[i], &s.faults}, string(faultVerbs[i].kind), faultVerbs[i].usage)
	}
	f.BoolVar(&s.heal, "heal", false, "end all faults at the end, and check that all nodes agree in time")
	f.StringVar(&s.file, "plan", "", "file with a plan or a saved bug instead of the other flags; - is standard input")
}

// spoken returns the packet format of the nodes.
func (s *script) spoken() sim.Wire {
	if wire := s.wire.wire(); wire != nil {
		return *wire
	}
	return sim.WirePlain
}

// mostNodes is the largest number of nodes. They need some 12 GB.
const mostNodes = 10_000

// plan returns the plan of the flags.
func (s *script) plan(c *cobra.Command, in io.Reader) (sim.Plan, error) {
	if s.file != "" {
		return s.read(c, in)
	}
	switch {
	case s.nodes < 1 || s.nodes > mostNodes:
		return sim.Plan{}, fail(exitUsage, "--nodes %d must be from 1 to %d", s.nodes, mostNodes)
	case s.span <= 0:
		return sim.Plan{}, fail(exitUsage, "--for %v must be more than 0", s.span)
	case s.form < 0:
		return sim.Plan{}, fail(exitUsage, "--form %v must not be less than 0", s.form)
	case !(s.loss >= 0 && s.loss <= 1):
		return sim.Plan{}, fail(exitUsage, "--loss %v must be from 0 to 1", s.loss)
	case !(s.duplicate >= 0 && s.duplicate <= 1):
		return sim.Plan{}, fail(exitUsage, "--duplicate %v must be from 0 to 1", s.duplicate)
	}
	p := sim.Plan{Seed: s.seed, Profile: s.profile, Wire: s.spoken(), Nodes: s.nodes, Form: s.form, For: s.span}
	if s.loss > 0 || s.duplicate > 0 {
		p.Faults = append(p.Faults, sim.Fault{Name: "link", Kind: sim.FaultLink, Link: &sim.Link{Loss: s.loss, Duplicate: s.duplicate}})
	}
	for i, f := range s.faults {
		fault, err := s.parse(i, f)
		if err != nil {
			return sim.Plan{}, fail(exitUsage, "--%s %s: %w", f.verb.kind, f.text, err)
		}
		p.Faults = append(p.Faults, fault)
	}
	if s.heal {
		for n := range s.nodes + s.joined {
			p.Healed = append(p.Healed, uint32(n))
		}
	}
	return p, nil
}

// read returns the plan of a file.
func (s *script) read(c *cobra.Command, in io.Reader) (sim.Plan, error) {
	for _, flag := range []string{"nodes", "for", "form", "seed", "profile", "wire", "loss", "duplicate", "heal"} {
		if c.Flags().Changed(flag) {
			return sim.Plan{}, fail(exitUsage, "--%s and --plan cannot both be given", flag)
		}
	}
	if len(s.faults) > 0 {
		return sim.Plan{}, fail(exitUsage, "--%s and --plan cannot both be given", s.faults[0].verb.kind)
	}
	var text []byte
	var err error
	if s.file == "-" {
		text, err = io.ReadAll(in)
	} else {
		text, err = os.ReadFile(s.file)
	}
	if err != nil {
		return sim.Plan{}, fail(exitUsage, "--plan: %w", err)
	}
	// The file may have a plan, a saved bug, or the output of a run.
	var bare sim.Plan
	var file struct{ Plan sim.Plan }
	if err := cmp.Or(json.Unmarshal(text, &bare), json.Unmarshal(text, &file)); err != nil {
		return sim.Plan{}, fail(exitUsage, "--plan %s: %w", s.file, err)
	}
	for _, p := range []sim.Plan{bare, file.Plan} {
		if p.Nodes > 0 {
			return p, s.checkFile(&p)
		}
	}
	return sim.Plan{}, fail(exitUsage, "--plan %s has no nodes", s.file)
}

// checkFile checks the plan of a file.
func (s *script) checkFile(p *sim.Plan) error {
	known := func(q sim.Profile) bool { return q.Name == p.Profile }
	switch {
	case p.Nodes > mostNodes:
		return fail(exitUsage, "--plan %s has more than %d nodes", s.file, mostNodes)
	case !slices.ContainsFunc(sim.Profiles(), known):
		return fail(exitUsage, "--plan %s: there is no profile %q", s.file, p.Profile)
	}
	kinds := sim.FaultKinds()
	for _, f := range p.Faults {
		switch {
		case !slices.Contains(kinds, f.Kind):
			return fail(exitUsage, "--plan %s: %s has an unknown kind: %q", s.file, f.Name, f.Kind)
		case f.Kind == sim.FaultLink && f.Link == nil:
			return fail(exitUsage, "--plan %s: %s has no link", s.file, f.Name)
		}
	}
	return nil
}
