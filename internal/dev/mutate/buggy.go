package mutate

// Buggy reports whether this program was built with the files of [Overlay], and Switches whether it
// was built with those of [SwitchOverlay]. Both replace this file.
const (
	Buggy    = false
	Switches = false
)

// numBugs is how many bugs this program was built with.
const numBugs = 0
