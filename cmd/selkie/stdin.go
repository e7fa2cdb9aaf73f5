package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/replica"
)

// An inputKind describes what a command reads from standard input.
type inputKind struct {
	noun  string
	limit string // completes "the value is too large: "
	most  int    // how many bytes are read at most
}

var (
	valueInput     = inputKind{"value", fmt.Sprintf("at most %d bytes are allowed", replica.MaxValue), api.MaxPayload}
	messageInput   = inputKind{"payload", fmt.Sprintf("at most %d bytes are allowed", api.MaxPayload), api.MaxPayload}
	broadcastInput = inputKind{"payload", "a broadcast must fit into one packet, about 1.2 kB", api.MaxPayload}
	packetInput    = inputKind{"packet", "pass a single UDP payload, not a whole capture", api.MaxPayload}
	exportInput    = inputKind{"export", fmt.Sprintf("the maps hold %d MiB; nothing was written", replica.MaxBytes>>20), 1 << 30}
)

// inputPatience is how long a command waits in silence for standard input that the user has not
// asked for.
const inputPatience = 3 * time.Second

// argumentOrInput returns the first argument, or standard input if that argument is - or missing.
func (a *app) argumentOrInput(ctx context.Context, args []string, kind inputKind) ([]byte, error) {
	if len(args) > 0 && args[0] != "-" {
		return []byte(args[0]), nil
	}
	data, err := a.readInput(ctx, kind, len(args) > 0)
	if err != nil || len(data) > 0 {
		return data, err
	}
	if kind == valueInput { // An unset variable or a failed pipe must not erase a key.
		return nil, exit.Errorf(exit.Usage, "there is no value, because standard input is empty: to store an empty value, pass '' as the value")
	}
	a.warn(fmt.Sprintf("standard input is empty, so the %s is empty: if you mean that, pass '' as the %[1]s", kind.noun))
	return data, nil
}

// readInput reads standard input until it ends or the command is interrupted. The agent enforces
// the exact limits.
func (a *app) readInput(ctx context.Context, kind inputKind, isRequested bool) ([]byte, error) {
	return parseInput(ctx, a, kind, isRequested, io.ReadAll)
}

// parseInput is like readInput, but lets a function read the input.
func parseInput[T any](ctx context.Context, a *app, kind inputKind, isRequested bool, parse func(io.Reader) (T, error)) (T, error) {
	var overdue <-chan time.Time
	if f, ok := a.in.(*os.File); ok && cli.IsInteractive(f) {
		a.say("reading the %s from standard input: end it with %s, or cancel with Ctrl-C", kind.noun, endOfInputKey())
	} else if !isRequested {
		overdue = time.After(inputPatience) // ssh, for example, provides a pipe that never ends
	}
	var result, none T
	done := make(chan error, 1)
	go func() { // a signal does not interrupt the read
		var err error
		result, err = parseLimited(a.in, kind, parse)
		done <- err
	}()
	for {
		select {
		case <-overdue:
			a.say("waiting for standard input, because no %s was given", kind.noun)
		case <-ctx.Done():
			return none, context.Cause(ctx)
		case err := <-done:
			return result, err
		}
	}
}

// parseLimited lets a function read some input, and fails if that is larger than its kind allows.
func parseLimited[T any](r io.Reader, kind inputKind, parse func(io.Reader) (T, error)) (T, error) {
	var none T
	if f, ok := r.(*os.File); ok && bytesLeftIn(f) > int64(kind.most) {
		return none, kind.tooLarge()
	}
	limited := &io.LimitedReader{R: r, N: int64(kind.most) + 1}
	result, err := parse(limited)
	if limited.N == 0 {
		return none, kind.tooLarge()
	}
	return result, err
}

// bytesLeftIn returns how much of a regular file has not been read. For other files it returns 0.
func bytesLeftIn(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	offset, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0
	}
	return info.Size() - offset
}

func (kind inputKind) tooLarge() error {
	return exit.Errorf(exit.Usage, "the %s is too large: %s", kind.noun, kind.limit)
}

func endOfInputKey() string {
	if runtime.GOOS == "windows" {
		return "Ctrl-Z and Enter"
	}
	return "Ctrl-D"
}
