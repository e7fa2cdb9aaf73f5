package metadata

import (
	"bytes"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
)

func TestJoiningMemberGivesItsMetadataAndCopiesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := idleShared(t)
		log := assert.BookOf(s.loop.Log(), slog.LevelDebug)
		parttest.Learn(t, s.loop, parttest.Alive(parttest.Ann))
		s.Joined()
		log.Want(t)
		assert.Must(t, s.setOwn(noMetadata, false))
		s.FollowSelf()
		s.out.Reset()
		s.Joined()
		assert.Equal(t, "receivers of our metadata", parttest.TakeReceivers(s.loop), []swim.ID{parttest.Ann})

		own := s.names.Own()
		p.Serve = parttest.Answering(func(m link.Message) []link.Message {
			assert.Equal(t, "the stream has our metadata", bytes.HasSuffix(m.Body, own), true)
			return nil
		})
		for range 2 {
			s.CopyOnce(parttest.Ann)
			parttest.RunCalls(s.loop, 0)
		}
		log.Want(t, "entries not fetched")
		s.AllowCopy()
		s.CopyOnce(parttest.Ann)
		parttest.RunCalls(s.loop, 0)
		log.Want(t, "entries not fetched")
	})
}

func TestFetchIsOpenOnlyWhileItsStreamIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := idleShared(t)
		parttest.Learn(t, s.loop, parttest.Alive(parttest.Ann))
		for range 2 {
			accept, answer := make(chan struct{}), make(chan struct{})
			serve := parttest.Answering(func(link.Message) []link.Message {
				<-answer
				return nil
			})
			p.Serve = func(conn net.Conn) {
				<-accept
				serve(conn)
			}
			s.copyMetadata(parttest.Ann)
			synctest.Wait()
			assert.Equal(t, "before the greeting", s.IsFetchOpen(), false)
			close(accept)
			synctest.Wait()
			assert.Equal(t, "before the answer", s.IsFetchOpen(), true)
			close(answer)
			parttest.RunCalls(s.loop, 0)
			assert.Equal(t, "after the end", s.IsFetchOpen(), false)
		}
	})
}

func TestEntriesAreFetchedFromOneReachedMemberAtATime(t *testing.T) {
	s, _ := idleShared(t)
	parttest.Learn(t, s.loop, parttest.Alive(parttest.Ann), parttest.Alive(parttest.Ben), parttest.Left(parttest.Ben))
	assert.Must(t, s.core.HandleUpdate(swim.Update[swim.ID]{Member: parttest.Alive(parttest.Eve)}, s.out))
	for id, want := range map[swim.ID]bool{parttest.Ann: true, parttest.Ben: false, parttest.Eve: false} {
		assert.Equal(t, id.String(), s.mayFetch(id), want)
	}
	s.fetching = true
	assert.Equal(t, "beside another stream", s.mayFetch(parttest.Ann), false)
	s.fetching, s.cfg.Streams = false, nil
	assert.Equal(t, "without streams", s.mayFetch(parttest.Ann), false)
}

func TestMissingMetadataIsRequestedFromAnActiveSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := idleShared(t)
		log := assert.BookOf(s.loop.Log(), slog.LevelDebug)
		parttest.Learn(t, s.loop, parttest.Alive(parttest.Ann))
		s.Expect(parttest.Tagged(parttest.Ben))
		s.Heard(parttest.Eve)
		assert.Equal(t, "due after a stranger", s.Due(), loop.Never)
		s.askForMetadata()
		s.Heard(parttest.Ann)
		assert.Equal(t, "due after a member", s.Due(), s.loop.Clock())
		s.out.Reset()
		s.askForMetadata()
		s.askForMetadata()
		assert.Equal(t, "asked", parttest.TakeReceivers(s.loop), []swim.ID{parttest.Ann})
		log.Want(t)
	})
}

func TestDamagedSavedEntriesAreLogged(t *testing.T) {
	s, _ := idleShared(t)
	log := assert.BookOf(s.loop.Log(), slog.LevelWarn)
	s.Restore([]byte{1})
	log.Want(t, "not restored")
}

// idleShared returns a store on an idle loop, beside maps with some entries.
func idleShared(t *testing.T) (*Store, *parttest.Tap) {
	l, p := parttest.IdleLoop(t), &parttest.Tap{}
	parttest.StopAtEnd(t, l)
	trips := pace.NewRoundTrips(time.Second / 2)
	s := NewStore(Config{
		RoundTrips: trips, Budget: pace.NewBudget(trips),
		Loop: l, Streams: parttest.NewStreams(l, p), CopyMaps: func(swim.ID) {}, OnlyStreamsArrive: func() bool { return false },
	})
	s.FollowSelf()
	return s, p
}
