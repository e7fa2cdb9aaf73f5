package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/internal/tools/baseline"
)

// A probe is the measuring program, built against one of the two trees.
type probe struct {
	name string // the name of the tree
	path string
}

// A result has the samples of one run, by the key of their metric.
type result map[string]sample

// gracePeriod is how much longer than planned a probe may run. It keeps its time limit by itself,
// but an overloaded process can be late, and a broken library can block it.
const gracePeriod = 15 * time.Second

var errProbeTimeout = errors.New("the probe did not finish in time and was killed")

// run runs a benchmark once, in a new process.
func (p probe) run(ctx context.Context, b benchmark) (result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, b.limit+b.warmup+2*b.duration+gracePeriod, errProbeTimeout)
	defer cancel()
	cmd := baseline.Command(ctx, ".", p.path, "-members", fmt.Sprint(b.members), "-limit", b.limit.String(),
		"-warmup", b.warmup.String(), "-duration", b.duration.String(), b.scenario)
	_, err := cmd.StdinPipe() // The probe exits when this pipe closes, even if this process is killed.
	if err != nil {
		return nil, err
	}
	out, err := baseline.Output(ctx, cmd)
	if errors.Is(err, errProbeTimeout) && b.scenario == "join" {
		// Dropping the slowest runs would improve the median.
		return result{
			"time":       {Value: b.limit.Seconds(), LowerBound: true},
			"cpu":        {Value: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), LowerBound: true},
			"suspicions": {LowerBound: true},
		}, nil
	}
	if err != nil {
		return nil, err
	}
	var measured result
	err = json.Unmarshal([]byte(out), &measured)
	return measured, err
}
