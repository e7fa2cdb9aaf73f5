package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/escape"
)

// explain turns an error of the client into one for people, with its exit code.
func (r *remote) explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*exit.Error](err); ok {
		return own // by checkPeer
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return r.refusal(refused)
	}
	_, unreachable := errors.AsType[*url.Error](err)
	switch {
	case ctx.Err() != nil || errors.Is(err, io.ErrUnexpectedEOF):
		return r.gone(ctx)
	case unreachable:
		if why := whyNoTLS(r.name, err); why != "" {
			return exit.Errorf(exit.Unreachable, "the agent at %v %s", r.name, why)
		}
		return exit.Errorf(exit.Unreachable, "no agent answers at %v: %w", r.name, cause(err))
	case errors.Is(err, errors.ErrUnsupported):
		return err
	}
	return fmt.Errorf("the agent at %v sent an %s", r.name, strings.TrimPrefix(err.Error(), "client: "))
}

// explainEnd returns the error for people at the end of a stream, whose last error may be nil.
func (r *remote) explainEnd(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return r.explain(ctx, err)
	}
	isRevoked := r.hasRevokedToken(ctx)
	if isRevoked {
		return exit.Errorf(exit.Unreachable, "the agent at %v no longer accepts the token: put the new one into %s, or into the file of --admin-token-file", r.name, socket.TokenVariable)
	}
	return r.gone(ctx)
}

// gone returns the error for an answer that has ended too early.
func (r *remote) gone(ctx context.Context) error {
	switch gaveUp := context.Cause(ctx); {
	case gaveUp == nil:
		return exit.Errorf(exit.Unreachable, "the agent at %v is gone", r.name)
	case errors.Is(gaveUp, errSilent):
		return exit.Errorf(exit.Unreachable, "the agent at %v accepts connections but does not answer", r.name)
	default:
		return gaveUp
	}
}

// unauthorized returns the error for the status 401. The reason may say that a program accepts no
// token at all.
func (r *remote) unauthorized(reason string) error {
	text := fmt.Sprintf("the agent at %v needs its token in %s, or in the file of --admin-token-file", r.name, socket.TokenVariable)
	if r.hasToken {
		text = "the token is wrong: " + text
	}
	if reason != "" {
		text += " (it says: " + escape.Line(reason) + ")"
	}
	return exit.Errorf(exit.Usage, "%s", text)
}

// refusal returns the error that the remote answered.
func (r *remote) refusal(e *client.Error) error {
	switch {
	case e.Status == http.StatusUnauthorized:
		return r.unauthorized(e.Reason)
	case e.Reason == "" && e.Status == http.StatusNotFound && r.path == "":
		return fmt.Errorf("the agent at %v answers 404 Not Found: it is too old for this, or a program serves the API below another path", r.name)
	case e.Reason == "" && e.Status == http.StatusBadRequest && r.path == "" && !isHTTPS(r.name):
		return fmt.Errorf("the agent at %v answers 400 Bad Request, as an HTTPS endpoint does to plain HTTP: write https:// in --admin", r.name)
	case e.Reason == "":
		return fmt.Errorf("the agent at %v answers %d %s", r.name, e.Status, http.StatusText(e.Status))
	case e.Status == http.StatusNotFound:
		return exit.Errorf(exit.Nothing, "%s", escape.Line(e.Reason))
	}
	return errors.New(escape.Line(e.Reason))
}

// cause returns the innermost error of net/http. The outer ones repeat the address.
func cause(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		if sys, ok := errors.AsType[*os.SyscallError](op.Err); ok {
			return sys.Err
		}
		return op.Err
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
