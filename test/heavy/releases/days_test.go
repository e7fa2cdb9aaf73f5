package releases

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// An ordinaryDay is something that every operator does sooner or later, by the manual's commands.
type ordinaryDay struct {
	live func(*day)

	// remedies has the commands that the refusals of the working tree name, in their order.
	remedies []string
	// step has words of the upgrade step that announces a refusal which the latest release lacks.
	step string
}

const (
	initCluster  = "selkie init"
	takeMaps     = "selkie join --take-maps"
	removeMember = "selkie remove"
	discardMaps  = "selkie map discard"

	stepForInit = "Run `selkie init` on the first machine of a new cluster"
)

var ordinaryDays = map[string]ordinaryDay{
	"first rollout": {
		live:     rollOutMachineByMachine,
		remedies: []string{initCluster},
		step:     stepForInit,
	},
	"first rollout on idle machines": {live: rollOutOnIdleMachines},
	"growing and shrinking":          {live: growToThreeAndBack, remedies: []string{removeMember}},
	"replacing in place":             {live: replaceAllInPlace},
	"replacing by other names":       {live: replaceAllByOthers},
	"restore onto a cluster":         {live: restoreOntoANewCluster},
	"restore onto one machine":       {live: restoreOntoOneMachine},
	"image of a member":              {live: cloneAMember},
	"image of a trial":               {live: cloneATrial, remedies: []string{takeMaps, takeMaps}},
	"same experiment again":          {live: repeatTheQuickStart, remedies: []string{discardMaps}},
	"another experiment":             {live: experimentOnAnotherPort, remedies: []string{takeMaps, takeMaps}},
	"reboot":                         {live: func(d *day) { rebootEverything(d, d.shutDown) }},
	"reboot after a power cut":       {live: func(d *day) { rebootEverything(d, d.cutPower) }},
}

// All days run at once with both versions, because they mostly wait. With -v, the test prints how
// each went.
func TestOrdinaryDaysLoseNothing(t *testing.T) {
	beginMixedTest(t)
	var days sync.WaitGroup
	for name, o := range ordinaryDays {
		days.Go(func() { t.Run(name, o.compare) })
	}
	days.Wait()
}

// compare lives the day with both versions. The working tree must reach its end, and may need more
// help than the latest release only if an upgrade step says so.
func (o ordinaryDay) compare(t *testing.T) {
	var old, current outcome
	var versions sync.WaitGroup
	for v, result := range map[*Version]*outcome{Latest: &old, Current: &current} {
		versions.Go(func() {
			t.Run(v.Name, func(t *testing.T) {
				o.live(newDay(t, v, result))
				result.isOver = true
			})
		})
	}
	versions.Wait()
	t.Logf("release %s %v", latestVersion, old)
	t.Logf("the working tree %v", current)
	if !current.isOver {
		t.SkipNow() // The day has failed already, or this machine cannot make its network.
	}

	assert.Equal(t, "the commands that refusals have named", current.remedies, o.remedies)
	if old.isOver && len(current.remedies) > len(old.remedies) {
		o.wantUpgradeStep(t)
	}
}

func (o ordinaryDay) wantUpgradeStep(t *testing.T) {
	if o.step == "" {
		t.Fatal("the working tree needs more help than the latest release, and no upgrade step says so")
	}
	page, err := os.ReadFile(filepath.Join(repository, stepsPage))
	assert.Must(t, err)
	for _, complaint := range missingSteps(string(page), latestVersion, intentions{"the refusal": o.step}) {
		t.Error(complaint)
	}
}
