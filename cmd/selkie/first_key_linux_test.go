package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

func TestClusterGetsItsFirstKeyUnderLoad(t *testing.T) {
	skipUnlessReal(t)
	t.Parallel()
	c := &tlsCluster{netCluster{t: t, network: netns.New(t, 3), dir: clitest.SocketDir(t)}} // on UDP, without certificates
	for i := range c.agents {
		c.shell("echo 'insecure = true' >%d.toml", i)
		c.start(i, fmt.Sprintf("--config %d.toml --on-query cat %s", i, joinFirst))
		c.shell(`echo none >%d.key; echo 'key-file = "%[1]d.key"' >%[1]d.toml`, i)
	}
	eventually(t, c.isWhole)
	key := selkie.NewKey()
	c.shell("echo %s >new.key", key.Reveal())
	c.underLoad(3, func() {
		for _, step := range []string{"reload", "keys add new.key", "keys use " + key.ID().String(), "keys retire none --force"} {
			for i := range c.agents {
				if said, err := c.command(i, step).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v: %s", step, err, said)
				}
				<-time.After(long.Pick(time.Second, 10*time.Second))
			}
		}
	})
	c.wantNobodyDown(0)
	for i := range c.agents {
		if self := c.self(i); !self.Encrypted || len(self.Problems) > 0 {
			t.Errorf("agent %d is %+v", i, self)
		}
	}
}
