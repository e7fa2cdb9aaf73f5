package counters

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/keyed"
)

// A Process is a copy of this program, in which [Main] runs. It ends with this one at the latest.
// Its methods panic if it has ended by itself.
type Process struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

// Start starts a process. within calls a function, in another network namespace if need be.
func Start(cfg Config, within func(func())) (*Process, error) {
	text, err := json.Marshal(cfg)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), configVariable+"="+string(text))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	within(func() { err = cmd.Start() })
	return &Process{cmd: cmd, in: in, out: json.NewDecoder(out)}, errors.Join(inErr, outErr, err)
}

func (p *Process) ask(c command) (a answer) {
	if err := errors.Join(json.NewEncoder(p.in).Encode(c), p.out.Decode(&a)); err != nil {
		panic(err)
	}
	return a
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Begin starts a load.
func (p *Process) Begin(l Load) { p.ask(command{Begin: &l}) }

// End ends the load.
func (p *Process) End() Result { return p.ask(command{End: true}).Result }

// Count returns the number of counters that a listing finds.
func (p *Process) Count() int { return p.ask(command{Count: true}).Keys }

// Leave lets the process leave the cluster, and waits for its end.
func (p *Process) Leave() error { return errors.Join(p.in.Close(), p.cmd.Wait()) }

// Kill kills the process, unless it has ended, and waits for that.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
}

// AwaitRest waits until some hosts have all parts in their places, for at most five minutes.
func AwaitRest(hosts ...*Process) error {
	for began := time.Now(); time.Since(began) < 5*time.Minute; time.Sleep(50 * time.Millisecond) {
		var all []keyed.Stats
		for _, p := range hosts {
			stats := p.ask(command{}).Stats
			all = append(all, stats[:]...)
		}
		if isAtRest(all, len(hosts)) {
			return nil
		}
	}
	return errors.New("the parts do not come to rest")
}

func isAtRest(all []keyed.Stats, hosts int) bool {
	const partsOfBothTables = 2 * 1024
	served := 0
	for _, s := range all {
		if s.Hosts != hosts || s.Parts == 0 || s.MovingParts > 0 {
			return false
		}
		served += s.Parts
	}
	return served == partsOfBothTables
}
