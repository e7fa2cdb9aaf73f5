package doctor

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/inspect"
)

func TestFindingsFitAClusterWithTLS(t *testing.T) {
	problem := func(name string, kinds ...concern.Kind) func(*Evidence) {
		p := concern.Problem{Kind: name}
		for _, kind := range kinds {
			p.Causes = append(p.Causes, kind.With("why"))
		}
		return func(e *Evidence) { e.Problems = []concern.Problem{p} }
	}
	for want, fault := range map[string]func(*Evidence){
		`^$`: func(*Evidence) {},

		`^warn certificate: .*do: put the CAs.*\nfail certificate: .*do: give .*--tls-peer.*$`: problem("certificate", concern.UnknownCA, concern.OwnCertificate(concern.WrongName)),
		`^warn certificate: .*do: renew it in time.*$`:                                         problem("certificate", concern.Expiring),
		`^fail certificate: .*do: renew it: .*$`:                                               problem("certificate", concern.OwnCertificate(concern.Expired)),
		`^warn certificate: .*do: repair the files.*$`:                                         problem("certificate", concern.InvalidFiles),
		`^warn certificate: .*do: run .*$`:                                                     problem("certificate"),
		`^fail agent: .*do: start a seed, open TCP.*$`:                                         problem("no-seed", concern.NoSeedOverTCP),
		`^fail agent: .*do: check the names in --join.*$`:                                      problem("no-seed", concern.UnprovenBootstrap),
		`^fail agent: .*do: start a seed.*key.*$`:                                              problem("no-seed", concern.NoSeedOverTCP),
		`^warn agent: .*do: .*same --transport.*$`:                                             problem("refused", concern.OtherTransport),
		`^warn agent: .*MaxConns$`:                                                             problem("connections"),

		`^warn certificate: .*do: put its CA.*$`: problem("certificate", concern.RefusedRenewal),
		`^fail certificate: .*do: stop that.*$`:  problem("certificate", concern.OwnCertificate(concern.Revoked)),
		`^fail agent: .*do: .*full-sized.*$`:     problem("no-seed", concern.FailedHandshake),

		`^fail packets: .*do: open the port for TCP.*$`: func(e *Evidence) { e.Answers[1].RTTs[at(2)] = -1 },
		`^fail large packets: .*MTU.*$`:                 func(e *Evidence) { e.Answers[1].Paths[at(2)] = inspect.Paths{Large: 1400} },
	} {
		e := healthy(t)
		e.Keys, e.Self.Transport, e.Self.CertificateExpiry = nil, "tcp", time.Unix(4e9, 0)
		fault(e)
		var said []string
		for _, f := range Examine(e) {
			line := fmt.Sprintf("%s %s: %s; do: %s", f.Level, f.Check, f.Text, f.Remedy)
			if regexp.MustCompile(`(?i)udp|not encrypted`).MatchString(line) || len(e.Problems) > 0 && strings.Contains(line, "no problem") {
				t.Errorf("misleading: %s", line)
			}
			if f.Level != OK {
				said = append(said, line)
			}
		}
		if all := strings.Join(said, "\n"); !regexp.MustCompile(want).MatchString(all) {
			t.Errorf("want %s, got:\n%s", want, all)
		}
	}
}
