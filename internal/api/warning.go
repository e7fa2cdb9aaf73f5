package api

// A Warning deserves the attention of an operator but, unlike a problem, raises no alert.
type Warning struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// The kinds of warnings. They are also the names of checks of 'selkie doctor'.
const (
	WarningSeeds    = "seeds"
	WarningJoin     = "join"
	WarningSettings = "settings"
	WarningDrains   = "drains"
	WarningServices = "services"
	WarningHandlers = "handlers"
)
