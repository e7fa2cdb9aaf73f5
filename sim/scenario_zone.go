package sim

import "time"

// The machines of a zone lose power together, so most relays are silent and few members can confirm
// a suspicion. Rules 3.10 and 3.13.
var zoneOutage = script{
	name:    "zone-outage",
	text:    "Half of a cluster loses power, then two thirds, at several sizes. The survivors soon know (L23), and declare none of their own down (L12).",
	profile: LAN,
	steps: func(w *scenarioWorld) {
		for _, stage := range []struct {
			size            int
			half, twoThirds time.Duration
		}{
			{6, 10 * time.Second, 16 * time.Second},
			{10, 10 * time.Second, 16 * time.Second},
			{30, 13500 * time.Millisecond, 17 * time.Second},
		} {
			w.form(stage.size - len(w.nodes))
			w.Run(settlingTime)
			w.loseZones(stage.size/2, stage.half)
			w.loseZones(stage.size*2/3, stage.twoThirds)
		}
	},
}

const (
	// zoneRounds is how many outages of each kind the scenario has.
	zoneRounds = 5
	// settlingTime lets the members reach each other, and regain their health.
	settlingTime = 40 * time.Second
)

// loseZones lets some machines lose power several times, and checks the mean time until all others
// know.
func (w *scenarioWorld) loseZones(dead int, mean time.Duration) {
	var total time.Duration
	for round := range zoneRounds {
		zone := Set{}
		for i := range dead { // The first seed survives.
			zone = append(zone, uint32(1+(round+i)%(len(w.nodes)-1)))
		}
		total += w.loseZone(zone)
	}
	w.check("L23", total <= zoneRounds*mean, "the survivors know of %d dead among %d after %v on average", dead, len(w.nodes), total/zoneRounds)
}

// loseZone returns how long the survivors take to declare a zone down, and then restarts it.
func (w *scenarioWorld) loseZone(zone Set) time.Duration {
	survivors := w.others(zone)
	heard := w.countNotifications(survivors, survivors)
	power := w.Partition(zone, survivors)
	w.each(zone, (*Node).Crash)
	began := w.now
	w.mustDeclareDown("L23", survivors, zone, time.Minute)
	took := w.now.Sub(began)
	w.check("L12", heard.downs == 0, "%d downs among the survivors, the last: %s", heard.downs, heard.last)

	power.End()
	w.each(zone, func(n *Node) { n.Start(Boot{}) })
	w.mustAgree("L6", 2*time.Minute)
	w.Run(settlingTime)
	return took
}
