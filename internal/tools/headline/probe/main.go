// Probe runs one headline benchmark on loopback, and prints its measurements as a JSON object.
//
// The command headline builds it against the working tree and against a release, so that both run
// the same measuring code. It may therefore import only the standard library and the public API of
// the latest release.
//
// Usage:
//
//	probe [flags] join|idle|kill|request|writes
//
// It exits when its standard input ends, so that it cannot outlive the process that started it.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"time"
)

// A config has the parameters of a run.
type config struct {
	members  int
	limit    time.Duration
	warmup   time.Duration
	duration time.Duration
	seed     string
}

// A sample is one measured value. The command headline decodes it into its type of the same name.
type sample struct {
	Value float64
	// LowerBound says that the run reached its time limit, so the true value is higher.
	LowerBound bool
}

// A result has the samples of a run, by the name of their metric.
type result map[string]sample

func main() {
	log.SetFlags(0)
	var cfg config
	flag.IntVar(&cfg.members, "members", 2, "the size of the cluster")
	flag.DurationVar(&cfg.limit, "limit", time.Minute, "how long to wait for the cluster to converge")
	flag.DurationVar(&cfg.warmup, "warmup", 0, "how long the cluster runs before the measurement")
	flag.DurationVar(&cfg.duration, "duration", 0, "how long idle, request and writes measure, and how long the cluster of join runs")
	flag.StringVar(&cfg.seed, "seed", "", "the address that a member process of kill joins")
	flag.Parse()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // An error ends the input, too.
		os.Exit(1)
	}()
	measured, err := run(flag.Arg(0), cfg)
	if err != nil {
		log.Fatal(err)
	}
	json.NewEncoder(os.Stdout).Encode(measured)
}

// run runs a benchmark. Its nodes need not be closed, because the process exits right afterwards.
func run(name string, cfg config) (result, error) {
	switch name {
	case "join":
		return measureJoin(cfg)
	case "idle":
		return measureIdle(cfg)
	case "kill":
		return measureKill(cfg)
	case "request":
		return measureRequest(cfg)
	case "writes":
		return measureWrites(cfg)
	case "member":
		return nil, runMember(cfg)
	}
	return nil, fmt.Errorf("unknown benchmark %q", name)
}
