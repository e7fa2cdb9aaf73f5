package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/spf13/cobra"
	"golang.org/x/term"
)

func (a *app) topCommand() *cobra.Command {
	var once bool
	c := &cobra.Command{
		Use:   "top",
		Short: "Show a live overview in the terminal",
		Long: `Show the health of the cluster, its members by zone, services, drains and leases, and what has
happened lately. In a terminal the screen is redrawn every second until you press q.
Otherwise the command prints one snapshot.

  ● alive   ? suspect   ✗ down   ○ left`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return a.top(c.Context(), once) },
	}
	c.Flags().BoolVar(&once, "once", false, "print one snapshot and exit")
	return a.prints(a.talks(c), "text", "json")
}

func (a *app) overview(ctx context.Context) (o explain.Overview, err error) {
	err = a.get(ctx, "/api/v1/overview", &o)
	return o, err
}

func (a *app) top(ctx context.Context, once bool) error {
	if screen, ok := a.out.(*os.File); ok && cli.IsTerminal(screen) && !once && a.output != "json" {
		return a.runTop(ctx, screen)
	}
	o, err := a.overview(ctx)
	if err != nil {
		return err
	}
	if a.output == "json" {
		return printJSON(a.out, o)
	}
	width := 0
	if screen, ok := a.out.(*os.File); ok {
		width, _, _ = term.GetSize(int(screen.Fd())) // It is 0 without a terminal.
	}
	_, err = fmt.Fprintln(a.out, strings.Join(topLines(o, width, 0), "\n"))
	return err
}

var topColours = strings.NewReplacer(
	"●", "\x1b[32m●\x1b[m", "?", "\x1b[33m?\x1b[m", "✗", "\x1b[31m✗\x1b[m",
	"\nWARNING:", "\n\x1b[1;33mWARNING:\x1b[m", "\nFAILURE:", "\n\x1b[1;31mFAILURE:\x1b[m", "\nOUTAGE:", "\n\x1b[1;31mOUTAGE:\x1b[m",
	"\nSERVICE ", "\n\x1b[1mSERVICE\x1b[m ", "\nLEASE ", "\n\x1b[1mLEASE\x1b[m ", "\nWHEN ", "\n\x1b[1mWHEN\x1b[m ",
)

// runTop draws until a key, a signal or an error ends that, and leaves the terminal as it was.
func (a *app) runTop(ctx context.Context, screen *os.File) error {
	if _, err := a.dial(); err != nil { // it may print a line
		return err
	}
	ctx, restore := untilQuit(ctx, a.in)
	defer restore()
	err := a.redrawTop(ctx, screen)
	switch {
	case errors.Is(context.Cause(ctx), errQuit):
		return nil
	case ctx.Err() != nil:
		return exit.Errorf(exit.Interrupted, "interrupted")
	}
	return err
}

// redrawTop draws on the alternate screen.
func (a *app) redrawTop(ctx context.Context, screen *os.File) error {
	fmt.Fprint(screen, "\x1b[?1049h\x1b[?7l")
	defer fmt.Fprint(screen, "\x1b[?7h\x1b[?1049l")
	for {
		o, err := a.overview(ctx)
		if err != nil {
			return err
		}
		width, height, _ := term.GetSize(int(screen.Fd())) // They are 0 if they are unknown.
		text := strings.Join(topLines(o, width, height), "\x1b[K\r\n")
		if cli.Colourful(screen) {
			text = topColours.Replace(text)
		}
		fmt.Fprint(screen, "\x1b[H", text, "\x1b[J")
		if err := chans.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
