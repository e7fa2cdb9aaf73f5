package main

import (
	"errors"
	"os/exec"
	"time"
)

// measureKill runs each member as a process, and kills the last one. It measures the milliseconds
// until all others see that it is gone, and until all hold it down.
func measureKill(cfg config) (result, error) {
	events := make(chan event, 1024)
	processes, victim, err := startProcesses(cfg, events)
	defer func() {
		for _, p := range processes {
			p.Process.Kill()
			p.Wait()
		}
	}()
	if err != nil {
		return nil, err
	}
	time.Sleep(cfg.warmup)

	killed := time.Now()
	err = processes[len(processes)-1].Process.Kill()
	if err != nil {
		return nil, err
	}
	survivors := cfg.members - 1
	gone, down := delays{}, delays{}
	timeout := time.After(cfg.limit)
	for expired := false; len(down) < survivors && !expired; {
		select {
		case <-timeout:
			expired = true
		case e := <-events:
			if e.Kind == eventExited && e.observer < survivors {
				return nil, errExited
			}
			if e.Addr != victim || e.Time.Before(killed) {
				continue
			}
			// A member that hears of the death before it has a proof of its own also knows that the
			// process is gone.
			gone.add(e.observer, e.Time.Sub(killed))
			if e.Kind == eventDown {
				down.add(e.observer, e.Time.Sub(killed))
			}
		}
	}
	return result{"gone": gone.longest(survivors, cfg.limit), "down": down.longest(survivors, cfg.limit)}, nil
}

var errExited = errors.New("a member process exited unexpectedly")

// startProcesses starts the member processes one after another, and waits until all know all names.
// It returns the address of the last one. The caller must end the processes, also after an error.
func startProcesses(cfg config, events chan event) (processes []*exec.Cmd, last string, err error) {
	timeout := time.After(cfg.limit)
	started, ready := 0, 0
	for ready < cfg.members {
		if started == len(processes) && started < cfg.members {
			p, err := startMember(cfg, started, events)
			if err != nil {
				return processes, "", err
			}
			processes = append(processes, p)
		}
		select {
		case <-timeout:
			return processes, "", errNotConverged(cfg)
		case e := <-events:
			switch e.Kind {
			case eventStarted:
				started++
				last = e.Addr
				if cfg.seed == "" {
					cfg.seed = e.Addr
				}
			case eventReady:
				ready++
			case eventExited:
				return processes, "", errExited
			}
		}
	}
	return processes, last, nil
}

// delays has the time after which each observer first reported something.
type delays map[int]time.Duration

func (d delays) add(observer int, delay time.Duration) {
	if _, ok := d[observer]; !ok {
		d[observer] = delay
	}
}

// longest returns the longest delay in milliseconds, or the limit as a lower bound if an observer
// is missing.
func (d delays) longest(observers int, limit time.Duration) sample {
	if len(d) < observers {
		return sample{Value: limit.Seconds() * 1000, LowerBound: true}
	}
	var longest time.Duration
	for _, delay := range d {
		longest = max(longest, delay)
	}
	return sample{Value: longest.Seconds() * 1000}
}
