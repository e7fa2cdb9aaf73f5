package server

import (
	"bytes"
	"errors"
	"net/http"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/swim"
)

// A Drainer drains and resumes the member of a server. Any goroutine may call it.
type Drainer interface {
	// Drain reports whether the drain will survive a restart.
	Drain(reason string) (isSaved bool, err error)
	Resume() error
}

// nodeDrainer is the Drainer of a program that embeds a node. It saves nothing.
type nodeDrainer struct{ *selkie.Node }

// Drain implements [Drainer].
func (d nodeDrainer) Drain(reason string) (bool, error) { return false, d.Node.Drain(reason) }

func (s *Server) postDrain(w http.ResponseWriter, r *http.Request) {
	var req api.DrainRequest
	if !readOptionalBody(w, r, &req) {
		return
	}
	isSaved, err := s.cfg.Drainer.Drain(req.Reason)
	if err != nil {
		Reply(w, nil, conflictIfLeft(err))
		return
	}
	answer, err := api.Merge(s.node.Self(), api.Drained{Saved: isSaved})
	Reply(w, answer, err)
}

func (s *Server) postResume(w http.ResponseWriter, r *http.Request) {
	if readOptionalBody(w, r, new(api.ResumeRequest)) {
		err := s.cfg.Drainer.Resume()
		Reply(w, s.node.Self(), conflictIfLeft(err))
	}
}

func conflictIfLeft(err error) error {
	if errors.Is(err, swim.ErrLeft) {
		return Conflict(errors.New("this member has left the cluster"))
	}
	return err
}

// readOptionalBody decodes a small request as [ReadBody] does, but accepts an empty body.
func readOptionalBody(w http.ResponseWriter, r *http.Request, req any) bool {
	return accept(w, r, 64<<10, func(body []byte, parameters []string) error {
		if len(bytes.TrimSpace(body)) == 0 {
			body = []byte("{}")
		}
		return api.Decode(body, parameters, req)
	})
}
