package memberlist

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRunningClusterGetsALabelInThreeRollouts(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3)
		for _, stage := range []struct {
			label string
			skip  bool
		}{{"", true}, {"blue", true}, {"blue", false}} {
			for i := range all {
				if err := all[i].Leave(time.Minute); err != nil {
					t.Fatal(err)
				}
				all[i].Shutdown()
				all[i] = w.start(i, func(m *machine) { m.conf.Label, m.conf.SkipInboundLabelCheck = stage.label, stage.skip })
				w.join(all[i], all[(i+1)%len(all)])
				synctest.Sleep(time.Minute)
				for _, m := range all {
					if m.NumMembers() != len(all) || m.GetHealthScore() > 0 || m.journal.count("label") > 0 {
						t.Fatalf("%+v, %d: %s has %v at health %d", stage, i, m.conf.Name, m.Members(), m.GetHealthScore())
					}
				}
			}
		}
		if join(w.start(3).Memberlist, all[0].Memberlist) == nil {
			t.Error("a member without the label joins")
		}
	})
}
