package agent

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
)

// maxSeedText is the largest size of a file or an output with seeds.
const maxSeedText = 64 << 10

// joinSources are the forms of --join other than host:port.
var joinSources = []struct {
	prefix, rest string
	find         func(ctx context.Context, rest string) ([]string, error)
}{
	{"dnssrv+", "name", func(ctx context.Context, name string) ([]string, error) {
		return seedServices(ctx, net.DefaultResolver.LookupSRV, name)
	}},
	{"file=", "PATH", seedFile},
	{"exec=", "COMMAND", seedCommand},
}

// parseJoins reads the values of --join.
func parseJoins(values []string) (seeds []string, sources []selkie.SeedSource, err error) {
next:
	for _, value := range values {
		for _, form := range joinSources {
			rest, ok := strings.CutPrefix(value, form.prefix)
			if !ok {
				continue
			}
			if rest == "" {
				return nil, nil, fmt.Errorf("%q is not %s%s", value, form.prefix, form.rest)
			}
			sources = append(sources, selkie.SeedSource{
				Name: value,
				Find: func(ctx context.Context) ([]string, error) { return form.find(ctx, rest) },
			})
			continue next
		}
		// dns+ changes nothing. Other programs require it for names with several addresses.
		seed, dns := strings.CutPrefix(value, "dns+")
		switch {
		case cli.IsHostPort(seed):
			seeds = append(seeds, seed)
		case dns:
			return nil, nil, fmt.Errorf("%q is not dns+name:port", value)
		case strings.Contains(value, ","):
			return nil, nil, fmt.Errorf("%q is not host:port: repeat --join for each", value)
		default:
			return nil, nil, fmt.Errorf("%q is not host:port", value)
		}
	}
	return seeds, sources, nil
}

// seedServices returns the members in the SRV records of a name.
func seedServices(ctx context.Context, lookup func(ctx context.Context, service, proto, name string) (string, []*net.SRV, error), name string) ([]string, error) {
	_, records, err := lookup(ctx, "", "", name)
	if err != nil {
		return nil, err
	}
	var found []string
	for _, r := range records {
		found = append(found, net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port))))
	}
	return found, nil
}

// seedFile returns the members in a file.
func seedFile(_ context.Context, path string) ([]string, error) {
	text, _, err := safefile.Read(path, maxSeedText)
	if err != nil {
		return nil, err
	}
	return seedLines(text)
}

// seedCommand returns the members that a command prints within ten seconds.
func seedCommand(ctx context.Context, command string) ([]string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 10*time.Second, errors.New("it took more than 10s"))
	defer cancel()
	said, complained := &tail{limit: maxSeedText + 1}, &tail{limit: hookOutput}
	c := shell(ctx, command)
	c.Stdout, c.Stderr = said, complained
	switch err := c.run(ctx); {
	case err != nil && len(complained.text) > 0:
		return nil, fmt.Errorf("%w: %v", err, complained)
	case err != nil:
		return nil, err
	case len(said.text) > maxSeedText:
		return nil, fmt.Errorf("the command prints more than %d bytes", maxSeedText)
	}
	return seedLines(said.text)
}

// seedLines reads a host:port from each line. Empty lines and comments (#) are skipped.
func seedLines(text []byte) ([]string, error) {
	var found []string
	lines := bufio.NewScanner(bytes.NewReader(text))
	for number := 1; lines.Scan(); number++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if !cli.IsHostPort(line) {
			return nil, fmt.Errorf("line %d: %q is not host:port", number, line)
		}
		found = append(found, line)
	}
	return found, lines.Err()
}
