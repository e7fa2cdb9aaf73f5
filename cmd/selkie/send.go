package main

import (
	"context"
	"io"
	"net/http"

	"github.com/spf13/cobra"
)

// maxPayload is the largest payload for another member.
const maxPayload = 1 << 20

func (a *app) sendCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "send MEMBER [PAYLOAD|-]",
		Short: "Send a payload to another member",
		Long: `Send a payload to another member, which you name by its name or address. The payload
is the argument or standard input, at most 1 MiB. It arrives once, or the exit code
is 1.

The other agent reports it as an event of the kind message: 'selkie watch --all'
prints it, and the commands of --on-event get it.`,
		Example: "  selkie send web-3 'reload, please'\n  selkie send 10.0.0.5:7946 < report.json",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			payload, err := a.payload(args[1:])
			if err != nil {
				return err
			}
			return a.send(c.Context(), args[0], payload)
		},
	}
	c.ValidArgsFunction = a.completeMembers
	return a.talks(c)
}

// payload returns the payload of the arguments or of standard input.
func (a *app) payload(args []string) ([]byte, error) {
	if len(args) > 0 && args[0] != "-" {
		return []byte(args[0]), nil
	}
	b, err := io.ReadAll(io.LimitReader(a.in, maxPayload+1))
	if err == nil && len(b) > maxPayload {
		err = fail(exitUsage, "the payload has more than %d bytes", maxPayload)
	}
	return b, err
}

func (a *app) send(ctx context.Context, name string, payload []byte) error {
	to, err := a.named(ctx, name)
	if err != nil {
		return err
	}
	if to.Self {
		return fail(exitUsage, "%s is the agent itself", name)
	}
	req := sendRequest{To: to.Addr().String(), Payload: payload}
	// A large payload takes longer.
	if err := a.request(ctx, 2*answerTime, http.MethodPost, "/api/v1/send", req, nil); err != nil {
		return err
	}
	a.say("sent %d bytes to %s", len(payload), refOf(to).called())
	return nil
}
