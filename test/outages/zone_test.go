package outages

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/simnet"
)

// awaitOwners returns how long it takes until some members give keys only to each other.
func (s *site) awaitOwners(members []int) time.Duration {
	began := time.Now()
	for _, i := range members {
		for len(s.nodes[i].Owners("key", s.size)) != len(members) && time.Since(began) < 5*time.Minute {
			time.Sleep(100 * time.Millisecond)
		}
	}
	return time.Since(began)
}

// watchVerdicts counts the verdicts of some members on some others, from now on.
func (s *site) watchVerdicts(by, about []int) *atomic.Int32 {
	var verdicts atomic.Int32
	for _, i := range by {
		go func() {
			for e := range s.nodes[i].Watch(s.t.Context()) {
				if e.Kind == selkie.EventDown && slices.Contains(about, indexOf(e.Member.Addr())) {
					verdicts.Add(1)
				}
			}
		}()
	}
	synctest.Wait()
	return &verdicts
}

func wantMedianAtMost(t *testing.T, times []time.Duration, most time.Duration) {
	t.Helper()
	slices.Sort(times)
	t.Logf("it takes %v in the median, and at most %v", times[len(times)/2], times[len(times)-1])
	assert.AtMost(t, "the median", times[len(times)/2], most)
}

// Rule 3.13.
func TestSurvivorsOfADeadZoneSoonOwnAllKeys(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, c := range []struct {
		dead, size, seeds int
		most              time.Duration
	}{
		{1, 2, 15, 6500 * time.Millisecond},
		{3, 6, 7, 12 * time.Second},
		{5, 10, 7, 11 * time.Second},
		{15, 30, 3, 13500 * time.Millisecond},
		{4, 6, 7, 20 * time.Second},
		{7, 10, 7, 20 * time.Second},
		{20, 30, 3, 20 * time.Second},
		{2, 3, 7, 33 * time.Second},
		{3, 4, 7, 46 * time.Second},
		{9, 10, 7, 125 * time.Second},
	} {
		t.Run(fmt.Sprint(c.dead, " of ", c.size), func(t *testing.T) {
			var times []time.Duration
			layout{size: c.size, hasNoServices: true, minSeeds: c.seeds}.eachSeed(t, func(s *site) {
				dead, survivors := s.drawServers(c.dead)
				verdicts := s.watchVerdicts(survivors, survivors)
				s.powerOff(dead)
				times = append(times, s.awaitOwners(survivors))
				assert.Equal(s.t, "verdicts among the survivors", verdicts.Load(), 0)
			})
			wantMedianAtMost(t, times, c.most)
		})
	}
}

// Rules 3.13 and 13.1.
func TestMinorityThatReturnsSoonOwnsAllKeys(t *testing.T) {
	t.Parallel()
	long.Only(t)
	var times []time.Duration
	inRoom(t, 10, func(r *room) {
		r.bootAll()
		r.powerOff([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9})
		time.Sleep(time.Minute)
		back := []int{0, 1, 2}
		for _, i := range back {
			r.boot(i)
			r.pause(time.Second / 4)
		}
		times = append(times, r.awaitOwners(back))
	})
	wantMedianAtMost(t, times, 40*time.Second)
}

func TestCutOfFourSecondsBetweenHalvesCausesNoVerdict(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 4, 6, 10} {
		layout{size: size, hasNoServices: true, isYoung: true}.eachSeed(t, func(s *site) {
			left, right := s.drawServers(size / 2)
			all := slices.Concat(left, right)
			verdicts := s.watchVerdicts(all, all)
			s.cut(simnet.UDP|simnet.TCP, left, right)
			time.Sleep(4 * time.Second)
			s.cut(0, nil, nil)
			time.Sleep(30 * time.Second)
			assert.Equal(s.t, fmt.Sprint("verdicts among ", size), verdicts.Load(), 0)
		})
	}
}

func TestMemberThatHearsNobodyReachesNoEarlyVerdict(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 10} {
		layout{size: size, hasNoServices: true, isYoung: true}.eachSeed(t, func(s *site) {
			alone, others := s.drawServers(1)
			verdicts := s.watchVerdicts(alone, others)
			s.cut(simnet.UDP|simnet.TCP, alone, others)
			time.Sleep(25 * time.Second)
			assert.Equal(s.t, fmt.Sprint("verdicts of the lone member of ", size), verdicts.Load(), 0)
		})
	}
}
