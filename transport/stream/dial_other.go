//go:build !windows && !linux

package stream

import (
	"context"
	"syscall"
)

// A dialWatch does nothing: a refusal is reported at once here, and its cause is not.
type dialWatch struct{}

func (dialWatch) prepare(context.Context, string, string, syscall.RawConn) error { return nil }

func (dialWatch) end(string) (gotICMP bool) { return false }
