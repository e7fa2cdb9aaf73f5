//go:build !linux && !windows

package sockowner

import (
	"os"

	"github.com/selkie-go/selkie/internal/socktable"
)

// A user is the user of this process.
type user UID

func currentUser() (user, error) { return user(os.Geteuid()), nil }

func (u user) uid() UID { return UID(u) }

func (user) ownerOf(s socktable.Socket) (UID, error) { return UID(s.User), nil }
