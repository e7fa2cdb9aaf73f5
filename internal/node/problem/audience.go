package problem

// An Audience is whoever reads the advice of a node, and can follow it.
type Audience uint8

const (
	// Programmer runs the node in a Go program, and is told the names of methods.
	Programmer Audience = iota
	// Operator runs an agent or the command selkie, and is told commands.
	Operator
)

// Say returns the words that tell the audience to run a command, or to call the method that does
// the same.
func (a Audience) Say(command, method string) string {
	if a == Operator {
		return "run '" + command + "'"
	}
	return "call " + method
}
