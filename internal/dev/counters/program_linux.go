package counters

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/pprof"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed"
)

// This file is the program that each process runs.

// configVariable has the Config of a process in its environment.
const configVariable = "SELKIE_COUNTERS"

// A Config configures one process.
type Config struct {
	Bind     string
	Seeds    []string
	IsClient bool
	Profile  string // The process writes its CPU profile to this file, if there is one.
}

// A command is one line of a process's input. It has one answer.
type command struct {
	Begin *Load // The process starts this load.
	End   bool  // It ends its load, and answers with the result.
	Count bool  // It lists all counters.
}

type answer struct {
	Stats  [2]keyed.Stats
	Result Result
	Keys   int
}

var increment = keyed.Op[int, int, int]{Name: "add", Pure: true, Func: func(e *keyed.Entry[int], n int) (int, error) {
	count, _ := e.Get()
	e.Set(count + n)
	return count + n, nil
}}

type program struct {
	node     *selkie.Node
	counters *keyed.Table[int]
	blobs    *keyed.Table[[]byte]
}

// Main runs the program and exits, if [Start] has started this process. Otherwise it returns.
func Main() {
	text := os.Getenv(configVariable)
	if text == "" {
		return
	}
	var cfg Config
	err := json.Unmarshal([]byte(text), &cfg)
	if err == nil {
		err = run(cfg)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, cfg.Bind, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// run obeys commands, and leaves the cluster at the end of its input.
func run(cfg Config) error {
	if cfg.Profile != "" {
		file, err := os.Create(cfg.Profile)
		if err := errors.Join(err, pprof.StartCPUProfile(file)); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	p, err := open(cfg)
	if err != nil {
		return err
	}
	defer p.node.Close()
	if err := p.obey(os.Stdin, os.Stdout); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return p.node.Leave(ctx)
}

func open(cfg Config) (*program, error) {
	const room = 4 << 30
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: cfg.Bind, Seeds: cfg.Seeds, Cluster: "counters", Keys: []selkie.Key{{71}}})
	if err != nil {
		return nil, err
	}
	go func() {
		for m := range node.Receive(context.Background()) {
			_ = m.Respond(m.Payload) // The caller counts what fails.
		}
	}()
	counters, countersErr := keyed.Open(node, "counters", keyed.Config[int]{Ops: []keyed.Operation[int]{increment}, IsClient: cfg.IsClient, MaxBytes: room})
	blobs, blobsErr := keyed.Open(node, "blobs", keyed.Config[[]byte]{IsClient: cfg.IsClient, MaxBytes: room})
	return &program{node: node, counters: counters, blobs: blobs}, errors.Join(countersErr, blobsErr)
}

func (p *program) obey(in io.Reader, out io.Writer) error {
	var end func() Result
	for commands := json.NewDecoder(in); commands.More(); {
		var c command
		if err := commands.Decode(&c); err != nil {
			return err
		}
		var a answer
		switch {
		case c.Begin != nil:
			end = p.begin(*c.Begin)
		case c.End:
			a.Result = end()
		case c.Count:
			for _, err := range p.counters.Keys(context.Background(), "") {
				if err == nil {
					a.Keys++
				}
			}
		default:
			a.Stats = [2]keyed.Stats{p.counters.Stats(), p.blobs.Stats()}
		}
		if err := json.NewEncoder(out).Encode(a); err != nil {
			return err
		}
	}
	return nil
}
