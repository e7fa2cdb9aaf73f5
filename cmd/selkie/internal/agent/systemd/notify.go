package systemd

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/selkie-go/selkie/internal/logqueue"
)

// notifyVariable names the socket at which systemd listens to a service of Type=notify. It is a
// path, or an abstract name after an @.
const notifyVariable = "NOTIFY_SOCKET"

// notifyTime is the write timeout for a notification to systemd.
const notifyTime = 30 * time.Second

// A Notifier tells the service manager the state of the agent, as sd_notify(3) describes.
type Notifier struct {
	socket  string // socket is empty without a service manager.
	log     *slog.Logger
	notices logqueue.Queue
}

// NewNotifier returns the notifier of this process. It does nothing without a service manager.
func NewNotifier(log *slog.Logger) *Notifier {
	return &Notifier{socket: os.Getenv(notifyVariable), log: log}
}

// IsOwnVariable reports whether a variable lets a process send notifications on the agent's behalf.
func IsOwnVariable(name string) bool {
	return name == notifyVariable || name == watchdogTimeVariable || name == watchdogProcessVariable
}

// Tell queues a state, such as READY=1, to be sent in order. It does not block.
func (n *Notifier) Tell(state string) {
	if n.socket == "" {
		return
	}
	n.notices.Add(len(state), func() error {
		err := n.send(state)
		if err != nil {
			n.log.Warn("service manager not notified", "state", state, "error", err)
		}
		return err
	})
}

// TellStopping says that the agent will have ended within some time. systemd then waits that long,
// even if the unit's TimeoutStopSec is shorter.
func (n *Notifier) TellStopping(within time.Duration) {
	n.Tell(fmt.Sprintf("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d", (within + time.Second).Microseconds()))
}

func (n *Notifier) send(state string) error {
	conn, err := net.Dial("unixgram", n.socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(notifyTime)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(state))
	return err
}

// Flush waits a moment for the states that are not sent yet.
func (n *Notifier) Flush() { n.notices.Flush(time.Second / 10) }
