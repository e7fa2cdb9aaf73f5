package tcp

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/tcplink"
)

var errCutOff = tcplink.Refusal(concern.FailedHandshake.With("accepts TCP and then closes the connection during the TLS handshake, as a proxy without a backend does"))

// A handshakeError explains a handshake that has failed for another reason than a certificate.
type handshakeError struct {
	why   tcplink.Refusal
	cause error
}

func (e handshakeError) Error() string   { return e.why.Error() }
func (e handshakeError) Unwrap() []error { return []error{e.why, e.cause} }

// explainHandshake adds the likely reason to the error of a handshake that we have begun. The text
// leaves out our port, so that it is the same for every attempt.
func explainHandshake(err error) error {
	switch {
	case is[tcplink.Refusal](err), errors.Is(err, net.ErrClosed):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return handshakeError{tcplink.ErrStalled, err}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // a reader would take these for the end of the data
		return handshakeError{errCutOff, io.ErrClosedPipe}
	case is[*os.SyscallError](err):
		return handshakeError{errCutOff, err}
	}
	return handshakeError{tcplink.Refusal(concern.FailedHandshake.With(fmt.Sprintf("accepts TCP and then fails the TLS handshake: %.200q", err))), err}
}
