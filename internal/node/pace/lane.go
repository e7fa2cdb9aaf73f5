package pace

import "time"

// A lane has the flights to one member. Its window keeps them from piling up in front of a member that is slow, and
// keeps their answers from filling that member's upload.
type lane struct {
	window  window
	waiting [numClasses]queue
	used    [numClasses]int // bytes of the flights that have passed the lane, and of their answers
	lastUse time.Time
	heard   time.Time // when a datagram was last answered
	isSlow  bool      // the latest flight was late
}

// hasRoom reports whether a transmission fits. One of each class always does, so no class starves.
func (l *lane) hasRoom(t Transmission) bool {
	return t.IsStream && !t.IsRepeat || l.used[t.Class] == 0 || l.usedUpTo(t.Class)+t.bothWays() <= l.window.size
}

func (l *lane) usedUpTo(class Class) (bytes int) {
	for _, used := range l.used[:class+1] {
		bytes += used
	}
	return bytes
}

// isOutdated reports whether the lane is empty, and has been so for too long to say anything about its member.
func (l *lane) isOutdated(now time.Time) bool {
	return l.used == [numClasses]int{} && now.Sub(l.lastUse) > memory
}
