//go:build !darwin && !freebsd && !windows

package socktable

import "errors"

// Read returns [errors.ErrUnsupported].
func Read(Protocol) ([]Socket, error) { return nil, errors.ErrUnsupported }
