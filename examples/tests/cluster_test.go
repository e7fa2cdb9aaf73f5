package tests

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkietest"
)

type cluster = selkietest.Cluster[*selkie.Node]

// startWith returns a start function that changes the Config first.
func startWith(change func(*selkie.Config)) func(context.Context, selkie.Config) (*selkie.Node, error) {
	return func(ctx context.Context, cfg selkie.Config) (*selkie.Node, error) {
		change(&cfg)
		return selkie.Start(ctx, cfg)
	}
}

func nodesOf(c *cluster) (nodes []*selkie.Node) {
	for _, m := range c.Members() {
		nodes = append(nodes, m.Node())
	}
	return nodes
}

func TestCloseIsACrashAndLeaveIsNot(t *testing.T) {
	selkietest.Run(t, 3, selkie.Start, func(t *testing.T, members *cluster) {
		nodes := nodesOf(members)
		a, b, c := nodes[0], nodes[1], nodes[2]
		b.Close()
		time.Sleep(10 * time.Second)
		if err := c.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for node, want := range map[*selkie.Node]string{b: "down", c: "left"} {
			if m, _ := a.Member(node.Self().Addr()); m.State.String() != want {
				t.Errorf("%v, want %s", m, want)
			}
		}
	})
}

func TestZoneOfAMember(t *testing.T) {
	var member selkie.Member
	text := `{"name":"web-1","addr":"10.0.0.1:7946","state":"alive","tags":{"zone":"a"}}`
	if err := json.Unmarshal([]byte(text), &member); err != nil {
		t.Fatal(err)
	}
	if zone, _ := member.Tag("zone"); zone != "a" || member.Name() != "web-1" {
		t.Errorf("%v is in the zone %q", member, zone)
	}
}
