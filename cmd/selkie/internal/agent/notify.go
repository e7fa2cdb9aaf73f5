package agent

import (
	"log/slog"
	"net"
	"time"

	"github.com/selkie-go/selkie/internal/logqueue"
)

// notifyVariable names the socket at which systemd listens to a service of Type=notify. It is a
// path, or an abstract name after an @.
const notifyVariable = "NOTIFY_SOCKET"

// notifyTime is the write timeout for a notification to systemd.
const notifyTime = 30 * time.Second

// A notifier tells the service manager the state of the agent, as sd_notify(3) describes.
type notifier struct {
	socket  string // socket is empty without a service manager.
	log     *slog.Logger
	notices logqueue.Queue
}

// tell queues a state, such as READY=1, to be sent in order. It does not block.
func (n *notifier) tell(state string) {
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

func (n *notifier) send(state string) error {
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

// flush waits a moment for the states that are not sent yet.
func (n *notifier) flush() { n.notices.Flush(time.Second / 10) }
