package nodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

// withComponent runs a test with a component on the first of two nodes.
func withComponent(t *testing.T, test func(t *testing.T, c *selkietest.Cluster[*selkie.Node], component *selkie.Component)) {
	t.Helper()
	selkietest.Run(t, 2, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		component, err := c.Members()[0].Node().NewComponent("queue/jobs")
		assert.Must(t, err)
		test(t, c, component)
	})
}

func firstAsSeenBySecond(c *selkietest.Cluster[*selkie.Node]) selkie.Member {
	m, _ := c.Members()[1].Node().Member(c.Members()[0].Node().Self().ID.Addr().AddrPort())
	return m
}

func TestMarkOutlastsTagsAndServicesButNotItsProcess(t *testing.T) {
	withComponent(t, func(t *testing.T, c *selkietest.Cluster[*selkie.Node], component *selkie.Component) {
		node := c.Members()[0].Node()
		hasMark := func(want string) func() bool {
			return func() bool { return firstAsSeenBySecond(c).Mark("queue/jobs") == want }
		}
		assert.Must(t, component.SetMark("one"))
		assert.Must(t, node.SetServices(nil))
		assert.Must(t, node.SetTags(map[string]string{"role": "worker"}))
		time.Sleep(5 * time.Second)
		assert.Equal(t, "whether the mark is there", hasMark("one")(), true)
		assert.Must(t, component.SetMark(""))
		c.Await("the mark to go", hasMark(""))
		assert.Must(t, component.SetMark("two"))
		c.Await("the next mark", hasMark("two"))
		c.Members()[0].Restart()
		c.AwaitAgreement()
		c.Await("the mark to end with its process", hasMark(""))
	})
}

func TestLeaveWaitsForComponentsWhileTheNodeStillWorks(t *testing.T) {
	withComponent(t, func(t *testing.T, c *selkietest.Cluster[*selkie.Node], component *selkie.Component) {
		var seen selkie.State
		component.BeforeLeave(func(context.Context) error {
			time.Sleep(10 * time.Second)
			seen = firstAsSeenBySecond(c).State
			return assert.ErrTest
		})
		began := time.Now()
		err := c.Members()[0].Node().Leave(t.Context())
		assert.WantError(t, "Leave", err, assert.ErrTest)
		assert.WantError(t, "Leave", err, selkie.ErrUnconfirmed)
		assert.AtMost(t, "the hook's time", 10*time.Second, time.Since(began))
		assert.Equal(t, "the state during the hook", seen, selkie.Alive)
		assert.Equal(t, "the state afterwards", firstAsSeenBySecond(c).State, selkie.Left)
	})
}

func TestSlowComponentLeavesTimeForTheGoodbye(t *testing.T) {
	withComponent(t, func(t *testing.T, c *selkietest.Cluster[*selkie.Node], component *selkie.Component) {
		component.BeforeLeave(func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		assert.WantError(t, "Leave", c.Members()[0].Node().Leave(ctx), context.DeadlineExceeded)
		assert.Must(t, ctx.Err())
		assert.Equal(t, "the state", firstAsSeenBySecond(c).State, selkie.Left)
	})
}

func TestProblemsOfComponentsAreThoseOfTheNode(t *testing.T) {
	withComponent(t, func(t *testing.T, c *selkietest.Cluster[*selkie.Node], component *selkie.Component) {
		node := c.Members()[0].Node()
		text := func() string {
			problems := node.Problems()
			if i := slices.IndexFunc(problems, func(p selkie.Problem) bool { return p.Kind == selkie.ProblemComponent }); i >= 0 {
				return problems[i].Text
			}
			return ""
		}
		other, err := node.NewComponent("cache")
		assert.Must(t, err)
		component.SetProblem("it is full")
		other.SetProblem("it is cold")
		assert.Equal(t, "the problem", text(), "cache: it is cold; queue/jobs: it is full")
		component.SetProblem("")
		other.SetProblem("")
		assert.Equal(t, "the problem afterwards", text(), "")
	})
}

func TestComponentsHaveLimits(t *testing.T) {
	withComponent(t, func(t *testing.T, c *selkietest.Cluster[*selkie.Node], _ *selkie.Component) {
		node := c.Members()[0].Node()
		for _, name := range []string{"", "queue/jobs", strings.Repeat("n", 129)} {
			if _, err := node.NewComponent(name); err == nil {
				t.Errorf("the name %q is accepted", name)
			}
		}
		for i := range 255 {
			_, err := node.NewComponent(fmt.Sprint(i))
			assert.Must(t, err)
		}
		_, err := node.NewComponent("one more")
		assert.WantError(t, "the next component", err, selkie.ErrFull)
	})
}
