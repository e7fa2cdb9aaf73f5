package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/spf13/cobra"
)

// A mixture has the flags that decide which plan a seed stands for. Several commands share them.
type mixture struct {
	large       bool
	wire        wireFlag
	nodes       int
	least, most time.Duration
}

// Defaults of the flags.
const (
	defaultNodes = 64
	largeNodes   = 1000
	defaultLeast = 5 * time.Minute
	defaultMost  = time.Hour
)

func (m *mixture) add(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&m.large, "large", false, fmt.Sprintf("one cluster in fifty has up to %d nodes", largeNodes))
	f.IntVar(&m.nodes, "nodes", 0, fmt.Sprintf("largest number of nodes in the other clusters (default %d); more only with --large", defaultNodes))
	m.wire.of(c, "packet format; any is foca in one of 16 clusters, sealed in one of 4 others, and long in one of 4 of the rest", anyWire)
	f.DurationVar(&m.least, "least", defaultLeast, "shortest virtual time with faults")
	f.DurationVar(&m.most, "most", defaultMost, "longest virtual time with faults")
}

// drawing returns the function that draws the plan of a seed.
func (m *mixture) drawing() (func(seed uint64) sim.Plan, error) {
	switch {
	case m.nodes < 0 || m.nodes == 1:
		return nil, fail(exitUsage, "--nodes %d must be at least 2", m.nodes)
	case m.nodes > defaultNodes && !m.large:
		return nil, fail(exitUsage, "--nodes %d is more than %d: add --large", m.nodes, defaultNodes)
	case m.nodes > largeNodes:
		return nil, fail(exitUsage, "--nodes %d is more than %d", m.nodes, largeNodes)
	case m.least < time.Second:
		return nil, fail(exitUsage, "--least %v must be at least 1s", m.least)
	case m.least > m.most:
		return nil, fail(exitUsage, "--least %v is more than --most %v", m.least, m.most)
	}
	mix := sim.Mix{MaxNodes: m.nodes, Least: m.least, Most: m.most, Large: m.large, Wire: m.wire.wire()}
	return func(seed uint64) sim.Plan { return sim.Draw(seed, mix) }, nil
}

// String returns the flags with other values than the default.
func (m *mixture) String() string {
	var flags []string
	if m.large {
		flags = append(flags, "--large")
	}
	if m.nodes != 0 {
		flags = append(flags, fmt.Sprint("--nodes ", m.nodes))
	}
	if wire := m.wire.wire(); wire != nil {
		flags = append(flags, fmt.Sprint("--wire ", *wire))
	}
	if m.least != defaultLeast {
		flags = append(flags, fmt.Sprint("--least ", m.least))
	}
	if m.most != defaultMost {
		flags = append(flags, fmt.Sprint("--most ", m.most))
	}
	return strings.Join(flags, " ")
}

// replay returns the command line that shows a seed again.
func (m *mixture) replay(seed uint64) string {
	return strings.TrimSpace(fmt.Sprintf("go run ./lab seed %d --explain %v", seed, m))
}

// A seedValue is the value of a flag that takes a seed, in any base.
type seedValue uint64

func (s *seedValue) String() string {
	if *s == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(*s), 10)
}

func (s *seedValue) Set(text string) error {
	seed, err := parseSeed(text)
	*s = seedValue(seed)
	return err
}

func (s *seedValue) Type() string { return "seed" }

func parseSeed(text string) (uint64, error) {
	seed, err := strconv.ParseUint(text, 0, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a number from 0 to %d", text, uint64(math.MaxUint64))
	}
	return seed, nil
}

// A wireFlag is the value of --wire.
type wireFlag struct{ name string }

// anyWire is the value that lets the seed choose.
const anyWire = "any"

// of adds the flag to a command. The first word is the default.
func (w *wireFlag) of(c *cobra.Command, usage string, words ...string) {
	for _, wire := range sim.Wires() {
		words = append(words, wire.String())
	}
	w.name = words[0]
	c.Flags().Var(&choice{&w.name, words}, "wire", usage)
}

// wire returns the packet format, or nil for any.
func (w *wireFlag) wire() *sim.Wire {
	for _, wire := range sim.Wires() {
		if wire.String() == w.name {
			return &wire
		}
	}
	return nil
}
