package main

import (
	"net/http"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/wallclock"
)

// lossMemory is how long dropped events count as a problem.
const lossMemory = 10 * time.Minute

// problemsOf returns the current problems of a node and its hooks.
func problemsOf(node *selkie.Node, hooks []*hook) []client.Problem {
	all := []client.Problem{}
	for _, p := range node.Problems() {
		all = append(all, client.Problem{Kind: string(p.Kind), Since: wallclock.Now(p.Since), Text: p.Text})
	}
	return append(all, hookProblems(hooks)...)
}

// hookProblems returns the current problems of hooks.
func hookProblems(hooks []*hook) (all []client.Problem) {
	for _, h := range hooks {
		if p, ok := h.problem(time.Now()); ok {
			all = append(all, p)
		}
	}
	return all
}

func (s *server) getProblems(w http.ResponseWriter, _ *http.Request) {
	answer(w, problemsOf(s.node, s.hooks))
}
