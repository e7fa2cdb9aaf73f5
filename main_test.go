package selkie_test

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }
