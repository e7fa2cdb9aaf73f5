package services

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/internal/input"
)

// A checkTiming says how often a check runs, for how long, and how many failures in a row make the
// service unusable. A zero field stands for its default.
type checkTiming struct {
	interval, timeout time.Duration
	failures          int
}

// withDefaults fills in the zero fields. interval is --check-interval, and the timeout defaults to
// the check's own interval.
func (t checkTiming) withDefaults(interval time.Duration) checkTiming {
	interval = cmp.Or(t.interval, interval)
	return checkTiming{interval, cmp.Or(t.timeout, interval), cmp.Or(t.failures, 2)}
}

// IsCheckTime reports whether a duration may be the interval or the timeout of a check.
func IsCheckTime(d time.Duration) bool { return d >= 10*time.Millisecond && d <= 24*time.Hour }

// AddCheckOptions applies the values of --check-option. The caller prefixes any error with the
// setting's name.
func AddCheckOptions(offers Offers, values []string) error {
	given := make(map[string]bool)
	for _, value := range values {
		key, text, hasValue := strings.Cut(value, "=")
		key = input.Trim(key)
		name, option, hasOption := strings.CutLast(key, ".")
		if !hasValue || !hasOption {
			return fmt.Errorf("%.80q is not NAME.KEY=VALUE, such as web.timeout=5s", value)
		}
		checked := slices.DeleteFunc(instancesOf(offers, name), func(k string) bool { return offers[k].check == healthcheck.Check{} })
		if len(checked) == 0 {
			return fmt.Errorf("is for %.80q, and no such service has a health check: add one with --check", name)
		}
		for _, k := range checked {
			o := offers[k]
			if given[k+" "+option] {
				return fmt.Errorf("has %s twice for one instance: an option for a service applies to all of its instances", key)
			}
			if err := o.setOption(option, input.Trim(text)); err != nil {
				return fmt.Errorf("%.80q: %w", key, err)
			}
			offers[k] = o
			given[k+" "+option] = true
		}
	}
	return nil
}

func (o *offer) setOption(option, value string) (err error) {
	switch option {
	case "interval":
		o.timing.interval, err = parseCheckTime(value)
	case "timeout":
		o.timing.timeout, err = parseCheckTime(value)
	case "standby":
		o.isStandby, err = healthcheck.ParseSwitch(value)
	case "failover":
		if o.neverMoves = strings.EqualFold(value, "off"); o.neverMoves {
			return nil
		}
		if o.failover, err = parseCheckTime(value); err != nil {
			return fmt.Errorf("%w, or off", err)
		}
	case "start-time":
		o.startTime, err = parseCheckTime(value)
	case "failures":
		o.timing.failures, err = strconv.Atoi(value)
		if err != nil || o.timing.failures < 1 || o.timing.failures > 1000 {
			return errors.New("the value must be a number from 1 to 1000")
		}
	default:
		err = o.check.SetOption(option, value)
		if errors.Is(err, healthcheck.ErrUnknownOption) {
			return errors.New("the options are interval, timeout, server-name, ca-file, skip-verify, failures, standby, failover and start-time")
		}
	}
	return err
}

func parseCheckTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || !IsCheckTime(d) {
		return 0, errors.New("the value must be a duration from 10ms to 24h, such as 5s")
	}
	return d, nil
}
