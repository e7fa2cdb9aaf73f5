package main

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api/server"
)

func TestDoctorSaysWhatItWasNotAllowedToSee(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		agent := s.api
		for route, check := range map[string]string{
			"health": "health", "disk": "disk", "warnings": "settings", "services": "services", "keys": "keys", "access": "keys",
		} {
			isSurveying := true
			s.api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/api/v1/"+route:
					server.Refuse(w, http.StatusForbidden, "not for you")
				case r.URL.Path == "/api/v1/query" && isSurveying:
					isSurveying = false
					server.Refuse(w, http.StatusTooManyRequests, "another survey is running")
				default:
					agent.ServeHTTP(w, r)
				}
			})
			out, _ := s.mustRun("", "doctor")
			isSaid := regexp.MustCompile(check + ` +the agent has refused to tell: not for you`).MatchString(out)
			if !isSaid || regexp.MustCompile(`ok +`+check).MatchString(out) {
				t.Errorf("without %s:\n%s", route, out)
			}
		}
	})
}

func TestDoctorSeesAMemberThatGoesDownWhileItWaitsForItsTurn(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		agent, began := s.api, time.Now()
		s.api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1/query" && time.Since(began) < 12*time.Second {
				other.Close()
				server.Refuse(w, http.StatusTooManyRequests, "another survey is running")
				return
			}
			agent.ServeHTTP(w, r)
		})
		_, out, _ := s.runWith("", "doctor")
		if !strings.Contains(out, "down") || strings.Contains(out, "2 members are alive") {
			t.Error(out)
		}
	})
}
