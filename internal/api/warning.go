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
	WarningMembers  = "members"
	WarningSettings = "settings"
	WarningDrains   = "drains"
	WarningServices = "services"
	WarningHandlers = "handlers"
	WarningHandover = "handover"
	WarningFailover = "failover"
)

// HandoverWarning says that the holder of a drained service is shutting down, which only its own
// agent knows. 'selkie doctor' recognises the warning by comparing it, so keep its text.
func HandoverWarning(service string) Warning {
	return Warning{Kind: WarningHandover, Text: "the holder of the service " + service + " is shutting down"}
}
