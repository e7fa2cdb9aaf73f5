package sim

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestSavedDowngradeRunsAsRestarts(t *testing.T) {
	p := fromJSON[Plan](t, `{"Nodes":3,"Faults":[{"Name":"a","Kind":"downgrade","At":1000000000,"For":9000000000,"Nodes":[1]}]}`)
	assert.Equal(t, "the faults", p.Faults, []Fault{
		{Name: "a", Kind: FaultRestart, At: time.Second, Nodes: Nodes(1)},
		{Name: "a end", Kind: FaultRestart, At: 10 * time.Second, Nodes: Nodes(1)},
	})
	assert.Equal(t, "what cannot run", p.unsupported(), "")
}
