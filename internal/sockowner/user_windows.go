package sockowner

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/selkie-go/selkie/internal/socktable"
)

// Users of Windows have no numbers, so these stand for them.
const (
	thisUser UID = iota
	otherUser
)

const (
	queryLimitedInformation = 0x1000            // This is PROCESS_QUERY_LIMITED_INFORMATION.
	errNoProcess            = syscall.Errno(87) // This is ERROR_INVALID_PARAMETER.
)

// A user is the user of this process.
type user struct{ sid string }

func currentUser() (user, error) {
	sid, err := sidOf(uint32(syscall.Getpid()))
	if err != nil {
		return user{}, fmt.Errorf("reading the token of this process: %w", err)
	}
	return user{sid}, nil
}

func (user) uid() UID { return thisUser }

// ownerOf compares the user of a socket's process with ours. A process that we may not examine
// counts as another user's.
func (u user) ownerOf(s socktable.Socket) (UID, error) {
	sid, err := sidOf(s.Process)
	switch {
	case errors.Is(err, errNoProcess):
		return 0, ErrNoSocket
	case errors.Is(err, syscall.ERROR_ACCESS_DENIED):
		return otherUser, nil
	case err != nil:
		return 0, fmt.Errorf("reading the token of process %d: %w", s.Process, err)
	case sid != u.sid:
		return otherUser, nil
	}
	return thisUser, nil
}

// sidOf returns the security identifier of the user of a process.
func sidOf(pid uint32) (string, error) {
	process, err := syscall.OpenProcess(queryLimitedInformation, false, pid)
	if err != nil {
		return "", err
	}
	defer func() { _ = syscall.CloseHandle(process) }() // The handle was only read.
	var token syscall.Token
	if err := syscall.OpenProcessToken(process, syscall.TOKEN_QUERY, &token); err != nil {
		return "", err
	}
	defer token.Close()
	owner, err := token.GetTokenUser()
	if err != nil {
		return "", err
	}
	return owner.User.Sid.String()
}
