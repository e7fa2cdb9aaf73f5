package nodes

import (
	"flag"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

var plant = flag.Int("plant", 0, "the number of a bug in nodebugs.txt, if the test is built with these (see .ci/sim)")

func TestMain(m *testing.M) {
	flag.Parse()
	mutate.Plant(*plant)
	nodetest.Main(m)
}
