package mutate

// planted is the number of the bug in this program, or 0.
var planted int

// Plant chooses the bug of this program, or none with 0. It panics if the program was not built
// with that bug, see [Buggy]. No code with bugs may run at the same time.
func Plant(number int) {
	if number < 0 || number > numBugs {
		panic("mutate: this program was not built with a bug of that number")
	}
	planted = number
}

// Planted reports whether a bug is planted. The files of [Overlay] call it.
func Planted(number int) bool { return planted == number }
