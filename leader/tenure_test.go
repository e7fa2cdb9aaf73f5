package leader

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func (m *member) tenures() []Tenure {
	m.world.t.Helper()
	status, err := m.group.Status(m.ctx)
	assert.Must(m.world.t, err)
	return status.Tenures
}

func TestStatusHasTheAgesAndTheFormerHolders(t *testing.T) {
	t.Parallel()
	inGroup(t, 5, abc, func(t *testing.T, w *world) {
		t.Helper()
		d, e := w.named("d"), w.named("e")
		describe := func() (all []string) {
			for _, x := range d.tenures() {
				length := time.Since(x.From)
				if !x.Until.IsZero() {
					length = x.Until.Sub(x.From)
				}
				all = append(all, fmt.Sprintf("%s on %s for %v, expired %v, earlier %v", x.Holder.Name[:3], x.Holder.Member, length.Round(time.Second), x.Expired, x.BeganEarlier))
			}
			return all
		}
		_, err := e.group.TryAcquire(t.Context(), "job", WithSecret("one", "secret"))
		assert.Must(t, err)
		time.Sleep(6 * time.Second)
		_, err = d.group.TryAcquire(t.Context(), "job", "two")
		assert.Must(t, err)
		time.Sleep(2 * time.Second)
		assert.Equal(t, "tenures", describe(), []string{"one on e for 5s, expired true, earlier false", "two on d for 2s, expired false, earlier false"})
		assert.Equal(t, "a former holder", d.tenures()[0].Holder.Name, "one")

		w.leader().stop()
		after := d.tenures()
		assert.Equal(t, "tenures after an election", len(after), 1)
		assert.Equal(t, "it began earlier", after[0].BeganEarlier, true)
		assert.Must(t, d.group.Release(t.Context(), "job", "two"))
		after = d.tenures()
		assert.Equal(t, "it was released", after[0].BeganEarlier && !after[0].Expired && !after[0].Until.IsZero(), true)
	})
}

func TestFormerHoldersAreLimited(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		t.Helper()
		a := w.named("a")
		cycle := func(lease string) {
			_, err := a.group.TryAcquire(t.Context(), lease, "one")
			assert.Must(t, err)
			assert.Must(t, a.group.Release(t.Context(), lease, "one"))
		}
		cycle("rare")
		for range wire.MaxEnded {
			cycle("frequent")
		}
		assert.Equal(t, "the oldest", a.tenures()[0].Holder.Lease, "rare")
		for i := range wire.MaxEnded {
			cycle(fmt.Sprint("job", i))
		}
		assert.Equal(t, "tenures", len(a.tenures()), wire.MaxEnded)
	})
}
