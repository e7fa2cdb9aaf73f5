package table

import (
	"cmp"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// DecodeCommand returns the command in an entry of the log.
func DecodeCommand(data []byte) (Command, error) {
	var c Command
	if err := wire.Decode(data, &commandOutline{}, &c); err != nil {
		return Command{}, err
	}
	return c, nil
}

type commandOutline struct {
	Tokens wire.Length `json:"tokens"`
}

func (o commandOutline) Check() error { return o.Tokens.AtMost(wire.MaxLeases, "tokens") }

type stateOutline struct {
	Leases wire.Length `json:"leases"`
	Seats  wire.Length `json:"seats"`
}

func (o stateOutline) Check() error {
	return cmp.Or(o.Leases.AtMost(wire.MaxLeases, "leases"), o.Seats.AtMost(wire.MaxSeats, "voters"))
}
