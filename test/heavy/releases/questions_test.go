package releases

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
)

const dnsPort = "8653"

// A question is put to the first agent of a scene. Its answer has what a program would act on, and
// no text that is meant for people. Several questions run at once, so none may fail the test.
type question struct {
	name string
	ask  func(*scene) string
}

// An agent that has just started gets more time, so that no timeout races with its own timers.
var (
	earlyQuestions  = slices.Concat(reads, waits("30s"))
	commonQuestions = slices.Concat(reads, waits("10s"))
)

func waits(timeout string) []question {
	return []question{
		commandQuestion("map set w k v --sync --timeout " + timeout),
		commandQuestion("wait --ready --timeout " + timeout),
	}
}

// reads ask for what exists here, what exists at another member, and what exists nowhere.
var reads = []question{
	outputQuestion("map get m k"),
	outputQuestion("map get m none"),
	outputQuestion("map list m"),
	outputQuestion("map list none"),
	commandQuestion("members"),
	commandQuestion("services"),
	commandQuestion("services s0"),
	commandQuestion("services s1"),
	commandQuestion("services none"),
	dnsQuestion("s0"),
	dnsQuestion("s1"),
	dnsQuestion("none"),
	routeQuestion("/livez", ignoreBody),
	routeQuestion("/readyz", ignoreBody),
	routeQuestion("/metrics", ignoreBody),
	routeQuestion("/api/v1/self", ignoreBody),
	routeQuestion("/api/v1/health", readHealth),
	routeQuestion("/api/v1/members", readMembers),
	routeQuestion("/api/v1/owners?key=k", ignoreBody),
	routeQuestion("/api/v1/maps/m", ignoreBody),
	routeQuestion("/api/v1/maps/m?key=none", ignoreBody),
	routeQuestion("/api/v1/maps/m?watch=batches", ignoreBody),
	routeQuestion("/api/v1/services", readEndpoints),
	routeQuestion("/api/v1/services/none", readEndpoints),
	routeQuestion("/api/v1/services/s0?watch=true", readEndpoints),
	routeQuestion("/discovery/prometheus", ignoreBody),
	routeQuestion("/discovery/traefik", ignoreBody),
}

var leaseQuestions = []question{
	commandQuestion("services primary"),
	dnsQuestion("primary"),
	routeQuestion("/readyz", ignoreBody),
	routeQuestion("/api/v1/health", readHealth),
	routeQuestion("/api/v1/leader", readHolders),
	routeQuestion("/api/v1/services/primary", readEndpoints),
}

// commandQuestion runs a command. The answer is its exit code, and whether it warns.
func commandQuestion(command string) question {
	return question{"selkie " + command, func(s *scene) string {
		outcome, _ := runCommand(s, command)
		return outcome
	}}
}

// outputQuestion is like commandQuestion, but the answer also has the standard output.
func outputQuestion(command string) question {
	return question{"selkie " + command, func(s *scene) string {
		outcome, output := runCommand(s, command)
		if output == "" {
			return outcome
		}
		return fmt.Sprintf("%s, prints %q", outcome, strings.TrimSpace(output))
	}}
}

func runCommand(s *scene, command string) (outcome, output string) {
	var stdout, stderr strings.Builder
	cmd := s.command(0, strings.Fields(command)...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		return err.Error(), ""
	}
	outcome = fmt.Sprint("exit ", cmd.ProcessState.ExitCode())
	if strings.Contains(stderr.String(), "warning:") {
		outcome += " with a warning"
	}
	return outcome, stdout.String()
}

// jobQuestion asks whether a process of "selkie lead" still runs, or how it has ended.
func jobQuestion(name string, job *agenttest.Process) question {
	return question{"the " + name + " job", func(*scene) string {
		if job.Running() {
			return "runs"
		}
		return fmt.Sprint("exit ", job.Cmd.ProcessState.ExitCode())
	}}
}

// dnsFacts finds the status and the addresses in the output of dig.
var dnsFacts = regexp.MustCompile(`status: (\w+)|\sIN\s+A\s+(\S+)`)

// dnsQuestion looks a service up. The answer is the status, followed by the addresses.
func dnsQuestion(service string) question {
	return question{"dig " + service, func(s *scene) string {
		var output strings.Builder
		cmd := exec.Command("dig", "-r", "+noall", "+comments", "+answer", "+tries=1", "+time=30",
			"-p", dnsPort, "@127.0.0.1", service+".selkie.internal")
		cmd.Stdout = &output
		var err error
		s.agent(0).inNetwork(func() { err = cmd.Start() })
		if err == nil {
			err = cmd.Wait()
		}
		if err != nil {
			return err.Error()
		}
		var facts []string
		for _, match := range dnsFacts.FindAllStringSubmatch(output.String(), -1) {
			facts = append(facts, match[1]+match[2])
		}
		return strings.Join(facts, " ")
	}}
}

// A bodyReader returns the facts of a successful response.
type bodyReader func(body *json.Decoder) (facts []string, err error)

// routeQuestion gets a path. The answer is the status, followed by the sorted facts of the body.
func routeQuestion(path string, read bodyReader) question {
	return question{"GET " + path, func(s *scene) string {
		ctx, cancel := context.WithTimeout(s.t.Context(), patience)
		defer cancel()
		resp, err := s.agent(0).socket().Send(ctx, http.MethodGet, path, nil)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		status := fmt.Sprint(resp.StatusCode)
		if resp.StatusCode != http.StatusOK {
			return status
		}
		if resp.Header.Get("Selkie-Incomplete") != "" {
			status += " incomplete"
		}
		facts, err := read(json.NewDecoder(resp.Body))
		if err != nil {
			return fmt.Sprint(status, ", ", err)
		}
		slices.Sort(facts)
		return strings.Join(slices.Insert(facts, 0, status), ", ")
	}}
}

func ignoreBody(*json.Decoder) ([]string, error) { return nil, nil }

func readHealth(body *json.Decoder) ([]string, error) {
	var answer struct{ Health string }
	err := body.Decode(&answer)
	return []string{answer.Health}, err
}

func readMembers(body *json.Decoder) (facts []string, err error) {
	var members []Member
	err = body.Decode(&members)
	for _, m := range members {
		facts = append(facts, m.Name+" "+m.State)
	}
	return facts, err
}

func readEndpoints(body *json.Decoder) (facts []string, err error) {
	var endpoints []struct {
		Service, Member string
		Stale           bool
	}
	err = body.Decode(&endpoints)
	for _, e := range endpoints {
		fact := e.Service + " at " + e.Member
		if e.Stale {
			fact += " stale"
		}
		facts = append(facts, fact)
	}
	return facts, err
}

func readHolders(body *json.Decoder) (facts []string, err error) {
	var status struct {
		Holders []struct{ Lease, Member string }
	}
	err = body.Decode(&status)
	for _, h := range status.Holders {
		facts = append(facts, h.Lease+" at "+h.Member)
	}
	return facts, err
}
