package mutate

// Parts are parts of the protocol that an experiment can leave out.
type Parts uint8

// The parts. parts.txt says what each does.
const (
	Accusers Parts = 1 << iota
	Notices
	Buddy
	Nacks
	Digests
	EarlyGossip
	MoreRefutations
)

var without Parts

// LeaveOut makes all cores run without some parts. It does something only if the
// program has [Switches], and no core may run meanwhile.
func LeaveOut(parts Parts) { without = parts }

// Without reports whether a part is left out. The files of [SwitchOverlay] call it.
func Without(part Parts) bool { return without&part != 0 }
