package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// rekey restarts a store under other keys. It remembers some other stores as its members.
func (c *cluster) rekey(i int, members ...int) {
	merge := c.stores[i].Merge
	c.reload(i)
	s := c.stores[i]
	s.Merge = merge
	origin := s.Origin()
	for _, member := range append(members, i) {
		origin.Writers = append(origin.Writers, c.stores[member].Writer)
	}
	s.Doubt(origin)
	c.pass(time.Minute)
}

// isForeign runs an inquiry of a with b.
func (c *cluster) isForeign(a, b int) bool {
	c.t.Helper()
	return c.judge(c.stores[a].NewInquiry(c.stores[b].Writer, false), b)
}

// judge runs an inquiry with b, and reports whether the entries are foreign.
func (c *cluster) judge(q *Inquiry, b int) bool {
	c.t.Helper()
	for question := q.Next(); question != nil; question = q.Next() {
		answer, err := c.stores[b].Answer(c.clock(b), question)
		if c.stores[b].IsDoubted() {
			answer = AnswerInDoubt(question)
		}
		if err := errors.Join(err, q.Handle(answer)); err != nil {
			c.t.Fatal(err)
		}
	}
	return q.IsForeign()
}

// Rule K2. Store 0 was in a cluster with store 1, has written k and many other keys, and asks store
// 2, which it never knew. Store 3 is unknown too.
func TestInquiryNeedsEvidenceOfAnotherCluster(t *testing.T) {
	nothing := func(*cluster) {}
	beside := func(c *cluster) {
		c.set(3, "other", "x")
		c.repair(2, 3)
	}
	for name, test := range map[string]struct {
		meanwhile, later func(*cluster)
		isKnown, want    bool
	}{
		"it is empty":     {func(c *cluster) { c.repair(2, 3) }, nothing, false, false},
		"it ran beside":   {beside, nothing, false, true},
		"it began later":  {nothing, beside, false, false},
		"it is doubted":   {beside, func(c *cluster) { c.rekey(2) }, false, false},
		"it was a member": {beside, nothing, true, false},
		"it is alone, and has a rival": {
			func(c *cluster) { c.set(2, "k", "x") }, nothing, false, true,
		},
		"it was a member, and has moved to a rival": {
			func(c *cluster) { c.set(3, "k", "x") }, func(c *cluster) { c.repair(2, 3) }, true, true,
		},
		"a former member has written later": {
			beside, func(c *cluster) { c.hand(1, 2, c.set(1, "k", "x")) }, false, false,
		},
		"it has our entry, and a slow clock": {
			func(c *cluster) {
				c.skew[2] = -time.Hour
				c.repair(2, 1)
				c.set(2, "7", "a rival")
			}, nothing, false, false,
		},
		"it has our beginning, and all is rewritten": {
			nothing, func(c *cluster) {
				c.repair(2, 1)
				for e := range c.stores[0].Map("m") {
					c.set(2, e.Key, "rewritten")
				}
			}, false, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4)
			for i := range maxPlaces + 1 {
				c.set(0, fmt.Sprint(i), "")
			}
			c.set(0, "k", "ours")
			c.repair(1, 0)
			c.pass(time.Minute)
			test.meanwhile(c)
			c.pass(time.Minute)
			c.repair(0, 1)
			if test.isKnown {
				c.rekey(0, 1, 2)
			} else {
				c.rekey(0, 1)
			}
			test.later(c)
			if got := c.isForeign(0, 2); got != test.want {
				t.Errorf("the entries are foreign: %v", got)
			}
		})
	}
}

// Rule K2. Store 0 was in a cluster with store 1, and has been sent to store 2.
func TestAfterAMoveTheOtherCopyHasToShowThatItIsOurs(t *testing.T) {
	for name, test := range map[string]struct {
		meanwhile, later func(*cluster)
		want             bool
	}{
		"it is empty":    {},
		"it began later": {later: func(c *cluster) { c.set(2, "other", "x") }, want: true},
		"it began a second later, and has a rival": {meanwhile: func(c *cluster) {
			c.set(3, "k", "x")
			c.repair(2, 3)
		}, want: true},
		"a former member's address has written there": {meanwhile: func(c *cluster) {
			c.stores[2].Writer = c.stores[1].Writer
			c.set(2, "k", "x")
			c.stores[2].Writer = 99
		}, want: true},
		"it has our entry": {later: func(c *cluster) { c.hand(1, 2, c.stores[1].Get("m", "k")) }},
		"it has our beginning, and all is rewritten": {later: func(c *cluster) {
			c.repair(2, 1)
			c.set(2, "k", "rewritten")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4)
			c.set(0, "k", "ours")
			c.repair(1, 0)
			c.pass(time.Second)
			if test.meanwhile != nil {
				test.meanwhile(c)
			}
			c.pass(time.Minute)
			c.repair(0, 1)
			c.rekey(0, 1)
			if test.later != nil {
				test.later(c)
			}
			if got := c.judge(c.stores[0].NewInquiry(c.stores[2].Writer, true), 2); got != test.want {
				t.Errorf("the entries are foreign: %v", got)
			}
		})
	}
}

// Rule K3.
func TestOnlyWritesSinceTheChangeOfKeysOutlastAVerdict(t *testing.T) {
	c := newCluster(t, 2).merging(union)
	c.set(1, "merged", "c")
	c.set(1, "deleted", "c")
	c.pass(time.Minute)
	c.delete(0, "merged")
	c.set(0, "merged", "s")
	c.delete(0, "deleted")
	c.set(0, "foreign", "s")
	c.rekey(0)
	c.set(0, "merged", "n")
	c.set(0, "new", "n")
	if !c.isForeign(0, 1) {
		t.Fatal("the entries are not foreign")
	}
	c.stores[0].DropDoubted(c.now)
	c.repair(0, 1)
	for key, value := range map[string]string{"merged": "cn", "deleted": "c", "foreign": "", "new": "n"} {
		c.want(0, key, value)
		c.want(1, key, value)
	}
}

func TestInquiryRefusesMalformedAnswers(t *testing.T) {
	hello := appendNumbers(history{since: timeOf(start)}.append(nil), 1)
	for _, answers := range [][][]byte{
		{nil}, {hello, nil}, {hello, appendNumbers(nil, 0)}, {hello, appendNumbers(nil, 2)},
		{hello, AppendItem(appendNumbers(nil, 1), []byte("x"))},
	} {
		c := newCluster(t, 1)
		c.set(0, "k", "x")
		c.rekey(0)
		q := c.stores[0].NewInquiry(2, false)
		var err error
		for _, answer := range answers {
			err = q.Handle(answer)
		}
		if !errors.Is(err, ErrMalformed) {
			t.Errorf("the answers %x give %v", answers, err)
		}
	}
}
