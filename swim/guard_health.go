package swim

// checkHealth checks that the health score stays within its bounds, changes with each
// probe, and slows probes down (rule 3.10).
func (g *Guard[ID, Addr]) checkHealth() {
	c, score := g.core, g.core.detector.health.score
	if score < 0 || score > maxHealth {
		g.violated("S36", "the health score is %d", score)
	}
	started := g.input.fired && c.detector.probe.running && c.detector.probe.number != g.probe.number
	if !started || c.stats.Pauses != g.stats.pauses {
		return
	}
	if want := max(0, min(g.health, c.cfg.MaxHealth)-1); g.probe.running && g.probe.acked && score != want {
		g.violated("S36", "after a probe that was answered the health score is %d, not %d", score, want)
	}
	factor := 1 + min(max(score, 0), max(c.cfg.MaxHealth, 0))
	verdict, ask := c.timers.tasks[TimerProbe].due.Sub(c.now), c.timers.tasks[TimerIndirect].due.Sub(c.now)
	if verdict != multiple(c.cfg.Period, factor) || ask != multiple(c.cfg.RoundTrip, factor) {
		g.violated("S36", "a probe takes %v and asks after %v, at health score %d", verdict, ask, score)
	}
}
