package main

import (
	"bufio"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
)

func TestLeadBehavesLikeItsCommandInATerminal(t *testing.T) {
	t.Parallel()
	// The quotes keep the echo of a typed line from looking like the command's output.
	const ask = `selkie lead job -- sh -c 'echo re""ady; read x </dev/tty; echo "got $x"'`
	for name, dialogue := range map[string][]string{ // what is typed, and what must then appear
		"input":                       {ask + "\n", "ready", "one\n", "got one"},
		"input in a pipeline":         {ask + " | cat\n", "ready", "one\n", "got one"},
		"a script reads afterwards":   {"(" + ask + `; read y; echo "then $y")` + "\n", "ready", "one\n", "got one", "two\n", "then two"},
		"Ctrl-C aborts a script":      {"(" + ask + "; exit 9)\n", "ready", "\x03", "prompt>", "echo status $?\n", "status 130"},
		"Ctrl-Z and fg":               {ask + "\n", "ready", "\x1a", "Stopped", "fg\n", "selkie lead", "one\n", "got one"},
		"input in the background":     {"set -b; " + ask + " &\n", "Stopped", "fg\n", "selkie lead", "one\n", "got one"},
		"Ctrl-Z without a shell left": {"exec " + ask + "\n", "ready", "\x1a", "^Z", "one\n", "got one"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			person, program := newTerminal(t)
			shell := exec.Command(programPath(t, "bash"), "--norc", "--noediting", "-i")
			shell.Env = append(os.Environ(), "PS1=prompt>", "HISTFILE=", "LC_ALL=C", "SELKIE_ADMIN="+newGrantingAgent(t).url)
			shell.Stdin, shell.Stdout, shell.Stderr = program, program, program
			shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			agenttest.Start(t, "bash", shell)
			screen := bufio.NewReader(person)
			awaitOnScreen(t, screen, "prompt>")
			for ; len(dialogue) > 0; dialogue = dialogue[2:] {
				person.WriteString(dialogue[0])
				awaitOnScreen(t, screen, dialogue[1])
			}
		})
	}
}
