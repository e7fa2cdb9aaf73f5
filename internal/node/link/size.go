package link

import (
	"fmt"

	"github.com/selkie-go/selkie/swim"
)

// A SizeError says by how much something is too big. It wraps [swim.ErrTooBig], whose own text
// mentions only packets.
type SizeError struct {
	What        string // What is the subject and verb of the message, such as "name and tags take".
	Size, Limit int
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("selkie: %s %d bytes, at most %d are allowed", e.What, e.Size, e.Limit)
}

func (e *SizeError) Unwrap() error { return swim.ErrTooBig }
