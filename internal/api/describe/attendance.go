package describe

import "github.com/selkie-go/selkie"

// An Attendance counts the other members that a member expects to reach. It leaves out those that
// have left, those that it has never met, and the former addresses of those that have moved.
type Attendance struct {
	Alive, Suspect, Down int
}

// AttendanceOf counts the members of a list, apart from the one whose list it is.
func AttendanceOf(members []selkie.Member) (a Attendance) {
	moves := Moves(members)
	for _, m := range members {
		_, hasMoved := moves[m.Addr().String()]
		switch {
		case m.Self || m.NeverMet || hasMoved:
		case m.State == selkie.Alive:
			a.Alive++
		case m.State == selkie.Suspect:
			a.Suspect++
		case m.State == selkie.Down:
			a.Down++
		}
	}
	return a
}

// Missing returns the number of members that are suspect or down.
func (a Attendance) Missing() int { return a.Suspect + a.Down }

// MayBeCutOff reports whether at least half of the members are missing, if the member counts
// itself.
func (a Attendance) MayBeCutOff() bool { return a.Missing() > a.Alive }

// ReachesNobody reports whether there are other members, and all of them are missing.
func (a Attendance) ReachesNobody() bool { return a.Alive == 0 && a.Missing() > 0 }
