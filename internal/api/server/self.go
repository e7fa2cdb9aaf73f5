package server

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/status"
	"github.com/selkie-go/selkie/internal/wallclock"
)

func (s *Server) getSelf(w http.ResponseWriter, _ *http.Request) {
	stats := s.node.Stats()
	problems := []client.Problem{}
	for _, p := range s.problems() {
		problems = append(problems, client.Problem{Kind: p.Kind, Since: p.Since, Text: p.Text})
	}
	self := client.Self{
		Member:     s.node.Self(),
		Wire:       s.node.Wire().String(),
		Cluster:    s.node.Cluster(),
		Profile:    s.cfg.Profile,
		Encrypted:  requiresKey(s.keys()) || !stats.CertificateExpiry.IsZero(),
		Version:    selkie.Version(),
		Uptime:     time.Since(s.started),
		Members:    describe.States(s.node.Members()),
		Problems:   problems,
		Incomplete: whyIncomplete(s.node.KnowsCluster()),
		MayBeFirst: s.insight.Status().Members.Reason == status.MayBeFirst,

		MapsDir:           s.cfg.MapsDir,
		Transport:         cmp.Or(s.cfg.Transport, transportOf(stats)),
		CertificateExpiry: stats.CertificateExpiry.UTC(),
	}
	if !stats.CertificateExpiry.IsZero() {
		self.PeerCertificates = s.peerCertificates()
		self.RevocationLists = s.revocationLists()
	}
	Answer(w, self)
}

// whyIncomplete returns the text of an error of [selkie.Node.KnowsCluster], or "" for nil.
func whyIncomplete(err error) string {
	if err == nil {
		return ""
	}
	return escape.Line(strings.TrimPrefix(err.Error(), "selkie: "))
}

func (s *Server) revocationLists() []client.RevocationList {
	all := []client.RevocationList{}
	for _, list := range s.node.RevocationLists() {
		all = append(all, client.RevocationList(list))
	}
	return all
}

func (s *Server) peerCertificates() []client.PeerCertificate {
	all := []client.PeerCertificate{}
	for _, p := range s.insight.Peers() {
		all = append(all, client.PeerCertificate{Addr: p.Addr.String(), Subject: p.Subject, Issuer: p.Issuer, Serial: p.Serial, Expiry: p.Expiry})
	}
	return all
}

// transportOf returns the transport of a node, if its counters show it.
func transportOf(s selkie.Stats) string {
	if s.Connections > 0 || !s.CertificateExpiry.IsZero() {
		return "tcp"
	}
	return ""
}

func (s *Server) getMembers(w http.ResponseWriter, _ *http.Request) {
	Answer(w, describe.SelfFirst(s.node.Members()))
}

func (s *Server) getStats(w http.ResponseWriter, _ *http.Request) {
	Answer(w, describe.Stats(s.node.Stats()))
}

func (s *Server) getTags(w http.ResponseWriter, _ *http.Request) {
	Answer(w, maps.Collect(s.node.Self().Tags()))
}

func (s *Server) getProblems(w http.ResponseWriter, _ *http.Request) { Answer(w, s.problems()) }

func (s *Server) getWarnings(w http.ResponseWriter, _ *http.Request) { Answer(w, s.warnings()) }

const lacksFailures = "this member may not list the members that went down before it started, because no older member has told it of them yet"

func (s *Server) warnings() []api.Warning {
	all := []api.Warning{}
	if text := s.insight.FruitlessSeeds(); text != "" {
		all = append(all, api.Warning{Kind: api.WarningSeeds, Text: text})
	} else if members := s.insight.Status().Members; members.HasNotFoundCluster() && !slices.ContainsFunc(s.node.Problems(), mayHinderJoining) { // A problem soon replaces this.
		all = append(all, api.Warning{Kind: api.WarningJoin, Text: "this member has not found its cluster yet: " + members.Why.Error()})
	}
	if s.insight.LacksFailures() {
		all = append(all, api.Warning{Kind: api.WarningMembers, Text: lacksFailures})
	}
	if s.cfg.Warnings != nil {
		all = append(all, s.cfg.Warnings()...)
	}
	return all
}

// mayHinderJoining reports whether a problem may explain why a member has not found its cluster. A
// pause does not, because it is over by the time it is reported.
func mayHinderJoining(p selkie.Problem) bool { return p.Kind != selkie.ProblemPaused }

// problems returns the current problems of the node and of its program.
func (s *Server) problems() []concern.Problem {
	all := []concern.Problem{}
	for _, p := range s.insight.Problems() {
		p.Since = wallclock.Of(p.Since)
		all = append(all, p)
	}
	others := describe.StaleProblems(s.node)
	if s.cfg.Problems != nil {
		others = append(others, s.cfg.Problems()...)
	}
	for _, p := range others {
		all = append(all, concern.Problem{Kind: p.Kind, Since: p.Since, Text: p.Text})
	}
	return all
}

// keys returns the status of all encryption keys, or nil if the node has none.
func (s *Server) keys() []selkie.KeyStatus {
	keys := s.node.Keys()
	if !slices.ContainsFunc(keys, func(k selkie.KeyStatus) bool { return k.Held }) {
		return nil
	}
	return keys
}

// requiresKey reports whether a node with these keys refuses traffic without a key.
func requiresKey(keys []selkie.KeyStatus) bool {
	return keys != nil && !slices.ContainsFunc(keys, func(k selkie.KeyStatus) bool { return k.Held && k.ID == selkie.NoKey().ID() })
}
