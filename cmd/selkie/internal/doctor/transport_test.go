package doctor

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/inspect"
)

func TestFindingsFitAClusterWithTLS(t *testing.T) {
	problem := func(kind, text string) func(*Evidence) {
		return func(e *Evidence) { e.Self.Problems = []client.Problem{{Kind: kind, Text: text}} }
	}
	for want, fault := range map[string]func(*Evidence){
		`^$`: func(*Evidence) {},

		`^warn certificate: .*do: put the CAs.*\nfail certificate: .*do: give .*--tls-peer.*$`: problem("certificate",
			`10.0.0.9 has a certificate of an unknown CA, "CN=x"; 10.0.0.9 refuses our certificate: it has the wrong name for that member's peer setting`),
		`^warn certificate: .*do: renew it in time.*$`:    problem("certificate", "this member has a certificate that is about to expire, at noon"),
		`^fail certificate: .*do: renew it: .*$`:          problem("certificate", "this member has a certificate that expired at noon"),
		`^warn certificate: .*do: repair the files.*$`:    problem("certificate", "older files stay in use, because the new ones are not valid: x"),
		`^warn certificate: .*do: run .*$`:                problem("certificate", "something new"),
		`^fail agent: .*do: start a seed, open TCP.*$`:    problem("no-seed", "no seed answered"),
		`^fail agent: .*do: check the names in --join.*$`: problem("no-seed", "its seeds do not prove that it is the first: selkei:7946: no such host"),
		`^fail agent: .*do: start a seed.*key.*$`:         problem("no-seed", "its seeds do not prove that it is the first: 10.0.0.9:7946: running, with another key"),
		`^warn agent: .*do: .*same --transport.*$`:        problem("refused", "10.0.0.9 uses another transport, plain TCP, but this member uses TLS"),
		`^warn agent: .*MaxConns$`:                        problem("connections", "too many"),

		`^warn certificate: .*do: put its CA.*$`: problem("certificate", "10.0.0.9 does not accept our new certificate: it is of an unknown CA there"),
		`^fail certificate: .*do: stop that.*$`:  problem("certificate", "10.0.0.9 refuses our certificate: it is revoked by a CRL there"),
		`^fail agent: .*do: .*full-sized.*$`:     problem("no-seed", "no seed answered: it accepts TCP and then the handshake stalls"),

		`^fail packets: .*do: open the port for TCP.*$`: func(e *Evidence) { e.Answers[1].RTTs[at(2)] = -1 },
		`^fail large packets: .*MTU.*$`:                 func(e *Evidence) { e.Answers[1].Paths[at(2)] = inspect.Paths{Large: 1400} },
	} {
		e := healthy(t)
		e.Keys, e.Self.Transport, e.Self.CertificateExpiry = nil, "tcp", time.Unix(4e9, 0)
		fault(e)
		var said []string
		for _, f := range Examine(e) {
			line := fmt.Sprintf("%s %s: %s; do: %s", f.Level, f.Check, f.Text, f.Remedy)
			if regexp.MustCompile(`(?i)udp|not encrypted`).MatchString(line) || len(e.Self.Problems) > 0 && strings.Contains(line, "no problem") {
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
