//go:build linux

package main

import (
	"encoding/json"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A pair is the running server and client of a system, with the broker if it needs one.
type pair struct {
	name           string
	server, client *child
	broker         *exec.Cmd
}

// A child is a copy of this program. It ends with its input.
type child struct {
	*exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

func startPair(name string) *pair {
	p := &pair{name: name}
	system, program, isOtherBuild := strings.Cut(name, "@")
	if isOtherBuild {
		p.name = system + "@" + filepath.Base(program)
	} else {
		program = must(os.Executable())
	}
	var at string
	if system == "nats" {
		p.broker, at = startBroker()
	}
	start := func(role string) *child {
		cmd := exec.Command(program, "-role", role, "-systems", system, "-address", at, "-dir", *dir,
			"-handler", handler.String(), "-profile", *profile)
		cmd.Stderr = os.Stderr
		c := &child{cmd, must(cmd.StdinPipe()), json.NewDecoder(must(cmd.StdoutPipe()))}
		check(cmd.Start())
		check(c.out.Decode(&at))
		return c
	}
	p.server = start("server")
	p.client = start("client")
	return p
}

func startBroker() (broker *exec.Cmd, at string) {
	free := must(net.Listen("tcp", "127.0.0.1:0"))
	check(free.Close())
	at = free.Addr().String()
	host, port, err := net.SplitHostPort(at)
	check(err)
	broker = exec.Command("nats-server", "-a", host, "-p", port, "--tls", "--tlscert", file(certFile), "--tlskey", file(keyFile))
	broker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(broker.Start())
	return broker, at
}

func (p *pair) stop() {
	for _, c := range []*child{p.client, p.server} {
		check(c.in.Close())
		check(c.Wait())
	}
	if p.broker != nil {
		check(p.broker.Process.Kill())
		_ = p.broker.Wait() // It reports the kill.
	}
}

// cpu returns the CPU time of all processes so far.
func (p *pair) cpu() (sum time.Duration) {
	for _, cmd := range []*exec.Cmd{p.server.Cmd, p.client.Cmd, p.broker} {
		if cmd == nil {
			continue
		}
		clock := int32(^cmd.Process.Pid<<3 | 2) // This is what clock_getcpuclockid returns.
		var t unix.Timespec
		check(unix.ClockGettime(clock, &t))
		sum += time.Duration(t.Nano())
	}
	return sum
}

func (p *pair) measure(w workload) (r result) {
	before := p.cpu()
	check(json.NewEncoder(p.client.in).Encode(w))
	check(p.client.out.Decode(&r))
	r.cpu = p.cpu() - before
	return r
}
