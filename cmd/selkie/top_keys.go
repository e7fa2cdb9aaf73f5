package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

// errQuit is the cause of a context that the key q has ended.
var errQuit = errors.New("quit")

// untilQuit returns a context that ends with the key q, if in is a terminal. That is raw until
// restore is called: it echoes nothing, and needs \r\n at the end of a line.
func untilQuit(ctx context.Context, in io.Reader) (_ context.Context, restore func()) {
	// These signals would end the process with the terminal as it is.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGQUIT)
	keyboard, ok := in.(*os.File)
	if !ok {
		return ctx, stop
	}
	fd := int(keyboard.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return ctx, stop // it is no terminal
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		if cause := awaitKey(keyboard); cause != nil {
			cancel(cause)
		}
	}()
	return ctx, func() {
		_ = term.Restore(fd, before) // the terminal may be gone
		cancel(nil)
		stop()
	}
}

// awaitKey returns what a key that ends the command stands for, or nil at the end of the input.
func awaitKey(keyboard io.Reader) error {
	const ctrlC, ctrlBackslash = 0x03, 0x1c // a raw terminal sends no signals
	for key := make([]byte, 1); ; {
		if _, err := io.ReadFull(keyboard, key); err != nil {
			return nil
		}
		switch key[0] {
		case 'q', 'Q':
			return errQuit
		case ctrlC, ctrlBackslash:
			return context.Canceled
		}
	}
}
