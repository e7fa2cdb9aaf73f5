package settings

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
	"github.com/spf13/pflag"
)

// timing has the settings that replace those of the profile. Zero means the value of the profile.
type timing struct {
	probePeriod, probeRTT, longestPause time.Duration
	suspicion, maxPacket                int

	restartGrace   time.Duration // An explicit zero turns the grace period off.
	ignoreRefusals bool
}

func (t *timing) on(f *pflag.FlagSet) {
	f.DurationVar(&t.probePeriod, "probe-period", 0, "time between two probes (default set by --profile)")
	f.DurationVar(&t.probeRTT, "probe-rtt", 0, "how long to wait for a reply before asking other members to probe (default set by --profile, or half of a given --probe-period)")
	f.DurationVar(&t.longestPause, "longest-pause", 0, "how long a member may be silent before it is declared down (default set by --profile, or 5 times a given --probe-period)")
	f.DurationVar(&t.restartGrace, "restart-grace", 0, "how long a killed member may take to restart without being declared down; 0s declares it down at once (default 750ms, less with a --probe-rtt below 500ms)")
	f.BoolVar(&t.ignoreRefusals, "ignore-refusals", false, "do not treat a refused connection as proof that a process is gone; killed processes are then found as late as dead machines")
	f.IntVar(&t.suspicion, "suspicion", 0, "probe periods that a suspect has to answer, scaled up above ten members (default set by --profile)")
	f.IntVar(&t.maxPacket, "max-packet", 0, "largest packet to send (default 1400)")
}

// fieldFlags are the flags that set a field of selkie.Config or swim.Config.
var fieldFlags = map[string]string{
	"Advertise": "advertise", "DataDir": "data-dir", "Keys": "key-file",
	"Period": "probe-period", "RoundTrip": "probe-rtt", "LongestPause": "longest-pause", "SuspicionFactor": "suspicion", "MaxPacket": "max-packet",
	"RestartGrace": "restart-grace",
}

// Rephrase replaces the names of Config fields in an error by the flags, variables or
// lines that set them.
func (s *Settings) Rephrase(err error) error {
	said := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "selkie: "), "swim: ")
	for field, flag := range fieldFlags {
		said = strings.ReplaceAll(said, "Config."+field, s.Called(flag))
	}
	if _, ok := errors.AsType[*swim.ConfigError](err); ok || errors.Is(err, sealed.ErrFIPSOnly) {
		return exit.Errorf(exit.Usage, "%s", said)
	}
	return errors.New(said)
}

// protocol returns the settings of the protocol.
func (s *Settings) protocol() (swim.Config, error) {
	cfg, t := profiles[s.profile], s.timing
	if t.probePeriod != 0 {
		// Their defaults depend on the period.
		cfg.Period, cfg.RoundTrip, cfg.LongestPause, cfg.StallLimit, cfg.DeafLimit = t.probePeriod, 0, 0, 0, 0
	}
	cfg.RoundTrip = cmp.Or(t.probeRTT, cfg.RoundTrip)
	if t.restartGrace < 0 {
		return cfg, exit.Errorf(exit.Usage, "%s must not be negative", s.Called("restart-grace"))
	}
	cfg.IgnoreRefusals = t.ignoreRefusals
	cfg.RestartGrace = swim.Config{Period: cfg.Period, RoundTrip: cfg.RoundTrip}.WithDefaults().RestartGrace
	if s.given["restart-grace"] != "" {
		cfg.RestartGrace = cmp.Or(t.restartGrace, swim.Off)
	}
	cfg.LongestPause = cmp.Or(t.longestPause, cfg.LongestPause)
	cfg.SuspicionFactor = cmp.Or(t.suspicion, cfg.SuspicionFactor)
	if s.given["leave-timeout"] != "" {
		cfg.LeaveTimeout = s.leaveTimeout
	}
	if err := cfg.Validate(); err != nil {
		return cfg, s.Rephrase(err)
	}
	cfg.MaxPacket = cmp.Or(t.maxPacket, cfg.MaxPacket) // The node checks MaxPacket, whose range depends on the encryption.
	return cfg, nil
}
