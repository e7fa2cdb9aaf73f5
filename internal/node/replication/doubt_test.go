package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// newStranger returns doubted maps, and the one other member of a cluster that they are foreign to.
// Both have a value for the key k in a map, "s" and "c".
func newStranger(t *testing.T, name string) (stranger, other *Maps, id swim.ID) {
	s := newStar(t, letters)
	id = s.members.Active()[0]
	other = s.others[id]
	other.With(func(store *replica.Store) { _, _ = store.Write(time.Now(), name, "k", []byte("c")) })
	time.Sleep(time.Minute)
	stranger = s.newMaps(letters)
	stranger.cfg.Foreign = func(*replica.Store) {}
	stranger.cfg.DoubtEnded = func() {}
	stranger.cfg.HasMoved = func() bool { return false }
	former := &replica.Store{Writer: 99, Merge: map[string]replica.MergeFunc{"m": letters}}
	former.Save = func(record []byte) {
		stranger.With(func(store *replica.Store) { assert.Must(t, store.Load(time.Now(), record)) })
	}
	_, err := former.Write(time.Now(), name, "k", []byte("s"))
	assert.Must(t, err)
	stranger.With(func(store *replica.Store) { store.Doubt(store.Origin()) })
	time.Sleep(time.Minute)
	return stranger, other, id
}

// Rule K2.
func TestStrangerInquiresBeforeItAnswersARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stranger, other, id := newStranger(t, "plain")
		r := other.store.NewRepair()
		for question := r.Next(time.Now()); question != nil; question = r.Next(time.Now()) {
			answer, err := stranger.answer(id, append(other.appendClock(nil), question...))
			assert.Must(t, err)
			assert.Must(t, r.Handle(time.Now(), reply(answer).answer()))
		}
		assert.Equal(t, "the cluster's value", valueAt(other, "plain"), "c")
		assert.Equal(t, "the stranger's value", valueAt(stranger, "plain"), "c")
	})
}

// Rule K2.
func TestStrangerRefusesWritesWhileItsInquiryHasNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stranger, other, id := newStranger(t, "plain")
		stranger.cluster.(*star).delay = time.Second
		question := append(other.appendClock(nil), replica.Put()...)
		for _, want := range []error{errInDoubt, errInDoubt, nil} {
			_, err := stranger.answer(id, question)
			assert.WantError(t, "the answer", err, want)
			time.Sleep(time.Second)
		}
	})
}

// Rule K3.
func TestStrangerSendsOnlyWhatItAddsToAMergedValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stranger, other, _ := newStranger(t, "m")
		write(t, stranger, "m", "a")
		write(t, stranger, "m", "b")
		assert.Must(t, syncAll(t, stranger))
		assert.Equal(t, "the cluster's value", valueAt(other, "m"), "abc")
	})
}
