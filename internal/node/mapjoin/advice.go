package mapjoin

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/selkie-go/selkie/internal/node/problem"
)

// This file names the ways to bring two sides with different maps together.

const keptAdvice = "Both sides keep their maps."

// choices returns one line for each way to join the member at an address.
func choices(audience problem.Audience, at netip.AddrPort) string {
	return strings.Join([]string{joinLine(audience, at), forceLine(audience, at), takeLine(audience, at)}, "\n")
}

func joinLine(audience problem.Audience, at netip.AddrPort) string {
	return "To merge the maps if no key differs, " + audience.Say(command("", at), "Node.Join") + "."
}

func forceLine(audience problem.Audience, at netip.AddrPort) string {
	return "To let the later write of each key win, " + audience.Say(command("--force ", at), "Node.ForceJoin") + "."
}

func takeLine(audience problem.Audience, at netip.AddrPort) string {
	return "To give up this member's maps, " + audience.Say(command("--take-maps ", at), "Node.JoinAndTakeMaps") + "."
}

func takeThereLine(audience problem.Audience, self netip.AddrPort) string {
	return "To give up that member's maps, " + audience.Say(command("--take-maps ", self), "Node.JoinAndTakeMaps") + " there."
}

func command(flag string, at netip.AddrPort) string { return fmt.Sprintf("selkie join %s%v", flag, at) }
