// Everyday prints the table of everyday conditions, beside the physical limit and a release. It
// shows how long writes, broadcasts and requests take in clusters of several sizes and on several
// networks, and how healthy servers share the calls of an HTTP client.
//
// Usage:
//
//	go run ./internal/tools/everyday [-release REVISION] [-only REGEXP]
//
// With -only callers it measures just the rows of the HTTP client, which takes seconds.
// So does -only hindered, for the requests beside a slow topic, a dead caller and the like.
//
// Both sides run the tests in the directory probe, in virtual time, so the figures do not depend on
// the machine. Uncommitted changes count. The command needs git, tar and the history of the
// repository. The exit status is 1 if the working tree exceeds a bound, or is clearly worse than
// the release.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/selkie-go/selkie/internal/tools/baseline"
)

// probeDir is where the source of the probe is, from the top of a tree.
const probeDir = "internal/tools/everyday/probe"

// copied are the packages of the working tree that the probe needs in the tree of a release.
var copied = []string{
	probeDir,
	"internal/dev/assert",
	"internal/dev/certtest",
	"internal/dev/farm",
	"internal/dev/long",
	"internal/simnet",
}

// probeTests selects the tests of the probe that print figures. Each condition is a subtest.
const probeTests = "^Test(EverydayConditions|HinderedRequests|OrdinaryCallers)$"

func main() {
	release := flag.String("release", "", "the git `revision` to compare with (default: the latest release)")
	only := flag.String("only", "", "measure only the conditions that match this `regexp`, such as '^50 members, UDP' or 'callers'")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "everyday: unexpected argument %q\n", flag.Arg(0))
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *release, *only, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "everyday:", err)
		os.Exit(1)
	}
}

// run measures both trees at the same time, and prints the table.
func run(ctx context.Context, choice, only string, stdout, progress io.Writer) error {
	dir, err := os.MkdirTemp("", "selkie-everyday-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	release, current, err := baseline.Trees(ctx, dir, choice, copied...)
	if err != nil {
		return err
	}
	fmt.Fprintf(progress, "Measuring the working tree and %s. All conditions take 10 to 20 minutes.\n", release.Name)
	var theirs []figure
	var theirErr error
	var measuring sync.WaitGroup
	measuring.Go(func() { theirs, theirErr = measure(ctx, release, filepath.Join(dir, "probe-release"), only) })
	ours, err := measure(ctx, current, filepath.Join(dir, "probe-current"), only)
	measuring.Wait()
	if err == nil && len(ours) == 0 {
		return fmt.Errorf("no condition matches %q", only)
	}
	missed, worse := printTable(stdout, release.Name, ours, theirs)
	if missed > 0 {
		err = errors.Join(err, fmt.Errorf("%d figures exceed their bounds", missed))
	}
	if worse > 0 {
		err = errors.Join(err, fmt.Errorf("%d figures are clearly worse than in %s", worse, release.Name))
	}
	return errors.Join(err, theirErr)
}

// measure builds and runs the probe of a tree. After an error it still returns the figures that it
// has.
func measure(ctx context.Context, tree baseline.Tree, binary, only string) (figures []figure, err error) {
	err = tree.Build(ctx, probeDir, binary, "test", "-c", "-vet=off")
	if err != nil {
		return nil, fmt.Errorf("cannot build the probe against %s: %w", tree.Name, err)
	}
	cmd := baseline.Command(ctx, ".", binary, "-print", "-test.run", probeTests+"/("+only+")")
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1", "GOGC=400") // Virtual time passes fastest on a single thread.
	output, err := cmd.CombinedOutput()
	var rest strings.Builder
	for line := range strings.Lines(string(output)) {
		var f figure
		if json.Unmarshal([]byte(line), &f) == nil {
			figures = append(figures, f)
		} else {
			rest.WriteString(line)
		}
	}
	if err != nil {
		return figures, fmt.Errorf("the probe of %s has failed: %w\n%s", tree.Name, err, rest.String())
	}
	return figures, nil
}
