package agent

import (
	"context"
	"os"
	"strconv"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
)

// These variables ask a service to tell systemd regularly that it works, as sd_watchdog_enabled(3) describes.
const (
	watchdogTimeVariable    = "WATCHDOG_USEC"
	watchdogProcessVariable = "WATCHDOG_PID"
)

// watchdogTime returns after how long a silence the service manager kills this process, or zero if it does not.
func watchdogTime() time.Duration {
	microseconds, err := strconv.ParseUint(os.Getenv(watchdogTimeVariable), 10, 53)
	if pid := os.Getenv(watchdogProcessVariable); err != nil || (pid != "" && pid != strconv.Itoa(os.Getpid())) {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}

// feedWatchdog sends a notice four times within the limit, until the context ends. Before each one it calls
// awaitProtocol, which returns once the goroutine of the protocol has answered. That waits neither for the network nor
// for the disk, so only a stuck process falls silent.
func (n *notifier) feedWatchdog(ctx context.Context, limit time.Duration, awaitProtocol func()) {
	if n.socket == "" || limit == 0 {
		return
	}
	ticks := time.NewTicker(limit / 4)
	defer ticks.Stop()
	for {
		awaitProtocol()
		n.tell("WATCHDOG=1")
		if chans.Await(ctx, ticks.C) != nil {
			return
		}
	}
}
