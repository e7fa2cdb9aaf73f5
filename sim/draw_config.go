package sim

import (
	"time"

	"github.com/selkie-go/selkie/swim"
)

// drawConfig draws the network and the configuration of a plan. Most settings are close
// to those of a profile, and a few are unusual.
func drawConfig(rng *rng, p *Plan) {
	profiles := [...]Profile{LAN, LAN, WAN, Local}
	profile := profiles[rng.below(len(profiles))]
	c := profile.Config
	p.Profile = profile.Name

	c.Period = rng.duration(c.Period/2, 2*c.Period).Round(time.Millisecond)
	c.RoundTrip = rng.duration(c.Period/4, c.Period/4*3)
	c.StallLimit, c.DeafLimit = c.Period/4, max(5*c.Period, 3*time.Second)
	c.Members = p.Nodes
	for _, odd := range rareSettings {
		if rng.below(odd.of) == 0 {
			odd.set(rng, &c, p.Nodes)
		}
	}
	p.Config = c
}

// drawStreams lets seven plans in eight hold streams, and draws the settings for that.
func drawStreams(rng *rng, c *swim.Config) {
	c.HoldStreams = rng.below(8) > 0
	c.IgnoreRefusals = rng.below(12) == 0
	switch rng.below(4) {
	case 0:
		c.RestartGrace = swim.Off
	case 1:
		c.RestartGrace = rng.logTime(c.Period/20, 3*c.Period)
	default:
		c.RestartGrace = c.RoundTrip * 3 / 2
	}
}

// rareSettings are unusual settings. Each applies to one plan in a given number.
var rareSettings = [...]struct {
	of  int
	set func(rng *rng, c *swim.Config, nodes int)
}{
	{3, func(rng *rng, c *swim.Config, _ int) { c.IndirectProbes = rng.between(1, 5) }},
	{20, func(_ *rng, c *swim.Config, _ int) { c.IndirectProbes = swim.Off }},
	{3, func(rng *rng, c *swim.Config, _ int) {
		c.Transmissions = swim.Scale{Factor: 1, Base: swim.LogBase(rng.below(2)), Least: rng.between(1, 15)}
	}},
	{2, func(rng *rng, c *swim.Config, _ int) { c.SuspicionFactor = rng.log(1, 12) }},
	{3, func(rng *rng, c *swim.Config, _ int) { c.MaxSuspicion = rng.log(1, 12) }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.Confirmations = rng.between(1, 2) }},
	{8, func(_ *rng, c *swim.Config, _ int) { c.Confirmations = swim.Off }},
	{3, func(rng *rng, c *swim.Config, _ int) { c.MaxHealth = rng.log(1, 12) }},
	{8, func(_ *rng, c *swim.Config, _ int) { c.MaxHealth = swim.Off }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.DeafLimit = rng.duration(c.Period, 10*c.Period) }},
	{8, func(_ *rng, c *swim.Config, _ int) { c.DeafLimit = swim.Off }},
	{3, func(rng *rng, c *swim.Config, _ int) {
		c.Gossip = swim.Task{Every: c.Period / time.Duration(rng.between(1, 20)), Num: rng.between(1, 5)}
	}},
	{20, func(_ *rng, c *swim.Config, _ int) { c.Gossip.Every = swim.Off }},
	{3, func(rng *rng, c *swim.Config, _ int) {
		c.Announce = swim.Task{Every: rng.logTime(5*c.Period, 60*c.Period), Num: rng.between(1, 3)}
	}},
	{40, func(_ *rng, c *swim.Config, _ int) { c.Announce.Every = swim.Off }},
	{3, func(rng *rng, c *swim.Config, _ int) {
		c.AnnounceDown = swim.Task{Every: rng.logTime(5*c.Period, 100*c.Period), Num: rng.between(1, 4)}
	}},
	{40, func(_ *rng, c *swim.Config, _ int) { c.AnnounceDown.Every = swim.Off }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.MaxPacket = [...]int{256, 512, 1200, 8000}[rng.below(4)] }},
	{8, func(rng *rng, c *swim.Config, _ int) { c.MaxPacket = leastPacket() + rng.below(100) }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.ForgetAfter = rng.logTime(20*c.Period, 24*time.Hour) }},
	{8, func(rng *rng, c *swim.Config, _ int) { c.ForgetAfter = rng.logTime(5*c.Period, 50*c.Period) }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.LeaveTimeout = rng.logTime(c.Period/2, 10*c.Period) }},
	{4, func(rng *rng, c *swim.Config, _ int) { c.StallLimit = rng.duration(c.Period/8, c.Period) }},
	{20, func(_ *rng, c *swim.Config, _ int) { c.StallLimit = swim.Off }},
	{10, func(rng *rng, c *swim.Config, nodes int) { c.MaxMembers = nodes + rng.below(4) }},
	{16, func(rng *rng, c *swim.Config, nodes int) { c.MaxMembers = rng.between(1, nodes) }},
	{10, func(rng *rng, c *swim.Config, nodes int) { c.MaxTombstones = rng.log(1, nodes+1) }},
	{20, func(rng *rng, c *swim.Config, nodes int) { c.MaxNewMembers = rng.log(1, nodes+1) }},
	{10, func(rng *rng, c *swim.Config, _ int) { c.MaxRelays = rng.log(1, 32) }},
	{10, func(rng *rng, c *swim.Config, _ int) { c.MaxBroadcasts = rng.log(1, 32) }},
	{5, func(rng *rng, c *swim.Config, _ int) { combine(rng, c) }},
	{4, func(rng *rng, c *swim.Config, _ int) {
		c.Notify = swim.Notify{Suspect: rng.below(2) == 0, Updated: rng.below(2) == 0, ProbeFailed: rng.below(2) == 0,
			Received: rng.below(8) == 0, Sent: rng.below(8) == 0}
	}},
}

// combine switches each part of Lifeguard on or off at random, so that all combinations
// are tested.
func combine(rng *rng, c *swim.Config) {
	coin := func() bool { return rng.below(2) == 0 }
	for _, count := range []*int{&c.Confirmations, &c.MaxHealth} {
		if coin() {
			*count = swim.Off
		}
	}
	if coin() {
		c.DeafLimit = swim.Off
	}
}

// leastPacket is the smallest MaxPacket that a core accepts here.
func leastPacket() int { return codec.MaxHeader() + codec.MaxUpdate() }

// heals reports whether a cluster of this size can heal with the configuration.
func heals(c swim.Config, nodes int) bool {
	return c.Announce.Every != swim.Off && c.AnnounceDown.Every != swim.Off && c.MaxMembers >= nodes-1
}
