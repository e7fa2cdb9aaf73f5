package agent

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
)

// This file reads the values of --check-option.

// A checkTiming says how often a check runs, and for how long. A zero field stands for its default.
type checkTiming struct{ interval, timeout time.Duration }

// withDefaults takes the interval of the agent. The default timeout is the interval of the check.
func (t checkTiming) withDefaults(interval time.Duration) checkTiming {
	interval = cmp.Or(t.interval, interval)
	return checkTiming{interval, cmp.Or(t.timeout, interval)}
}

func isCheckTime(d time.Duration) bool { return d >= 10*time.Millisecond && d <= 24*time.Hour }

// addCheckOptions gives the checks of offers their options. An error continues the name of the setting.
func addCheckOptions(offers map[string]offer, values []string) error {
	given := make(map[string]bool)
	for _, value := range values {
		key, text, hasValue := strings.Cut(value, "=")
		key = input.Trim(key)
		name, option, hasOption := strings.Cut(key, ".")
		o := offers[name]
		switch {
		case !hasValue || !hasOption:
			return fmt.Errorf("%.80q is not NAME.KEY=VALUE, such as web.timeout=5s", value)
		case o.check == healthCheck{}:
			return fmt.Errorf("is for %.80q, and no such service has a health check: add one with --check", name)
		case given[key]:
			return fmt.Errorf("has %s twice", key)
		}
		if err := o.setOption(option, input.Trim(text)); err != nil {
			return fmt.Errorf("%.80q: %w", key, err)
		}
		offers[name], given[key] = o, true
	}
	return nil
}

func (o *offer) setOption(option, value string) (err error) {
	switch option {
	case "interval":
		o.timing.interval, err = parseCheckTime(value)
	case "timeout":
		o.timing.timeout, err = parseCheckTime(value)
	case "server-name":
		if o.check.kind != httpCheck {
			return errors.New("only an http:// or https:// check has a server name")
		}
		if at, err := input.ParseAddress(value, 0); err != nil || at.Host == "" || !strings.EqualFold(at.Host, value) {
			return errors.New("the value must be a host name without a port")
		}
		o.check.serverName = value
	case "ca-file":
		if o.check.kind != httpCheck || !strings.HasPrefix(o.check.target, "https:") {
			return errors.New("only an https:// check has a CA")
		}
		o.check.roots, err = readRoots(safefile.Expand(value))
	default:
		return errors.New("the options are interval, timeout, server-name and ca-file")
	}
	return err
}

func parseCheckTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || !isCheckTime(d) {
		return 0, errors.New("the value must be a duration from 10ms to 24h, such as 5s")
	}
	return d, nil
}

// maxRootsFile is the largest file of CAs. That of Debian has about 200 KiB.
const maxRootsFile = 4 << 20

func readRoots(path string) (*x509.CertPool, error) {
	saved, _, err := safefile.Read(path, maxRootsFile)
	if err != nil {
		return nil, err
	}
	text, err := input.Text(saved)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", path)
	}
	return roots, nil
}
