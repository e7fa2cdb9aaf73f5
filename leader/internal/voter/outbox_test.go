package voter

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func message(index uint64, size int) *pb.Message {
	return &pb.Message{Type: pb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)), Index: &index, Context: make([]byte, size)}
}

func TestMessagesShareBatchesOnASlowPathAndKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var batches, next uint64
		o := newOutbox(func(_ context.Context, _ selkie.ID, payload []byte) error {
			b, err := decodeBatch(payload)
			assert.Must(t, err)
			for _, m := range b.messages {
				assert.Equal(t, "the next message", m.GetIndex(), next)
				next++
			}
			batches++
			time.Sleep(500 * time.Millisecond)
			return nil
		}, new(atomic.Uint64))
		for i := range uint64(100) {
			o.put(selkie.ID{}, 9, message(i, 10))
			time.Sleep(10 * time.Millisecond)
		}
		o.close()
		assert.Equal(t, "the messages", next, 100)
		assert.AtMost(t, "the batches", int(batches), 3)
	})
}

func TestTheQueueOfASilentMemberIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dropped atomic.Uint64
		o := newOutbox(func(ctx context.Context, _ selkie.ID, _ []byte) error {
			<-ctx.Done()
			return ctx.Err()
		}, &dropped)
		defer o.close()
		for i := range uint64(100) {
			o.put(selkie.ID{}, 9, message(i, batchBytes))
			synctest.Wait()
		}
		assert.Equal(t, "the dropped messages", dropped.Load(), 100-1-laneLength)
	})
}

func FuzzDecodeBatch(f *testing.F) {
	o := newOutbox(func(_ context.Context, _ selkie.ID, payload []byte) error {
		f.Add(payload)
		return nil
	}, new(atomic.Uint64))
	o.put(selkie.ID{}, 9, message(1, 10))
	o.close()
	f.Fuzz(func(t *testing.T, payload []byte) {
		b, err := decodeBatch(payload)
		if err != nil {
			return
		}
		for _, m := range b.messages {
			if !isExchanged(m) || m.GetTo() != uint64(b.to()) || b.group == 0 {
				t.Errorf("accepted %v for group %d", m, b.group)
			}
		}
	})
}
