package leader

import (
	"errors"
	"fmt"
)

var (
	// ErrLost means that a lease ended before its work did. Another member may hold it by now.
	ErrLost = errors.New("leader: the lease was lost")
	// ErrHeld means that another holder has the lease.
	ErrHeld = errors.New("leader: the lease has another holder")
	// ErrUnavailable means that no group can decide at the moment, so the holder of a lease is unknown. The text of the
	// error gives the reason, such as the voters that are missing.
	ErrUnavailable = errors.New("leader: the group is unavailable")
	// ErrInvalid means that a setting, a list of voters, or the name of a lease or a holder is not allowed.
	ErrInvalid = errors.New("leader: invalid argument")
)

func invalid(err error) error { return fmt.Errorf("%w: %w", ErrInvalid, err) }

func unavailable(reason string) error { return fmt.Errorf("%w: %s", ErrUnavailable, reason) }
