package main

import (
	"context"
	"io"
	"time"
)

const (
	// spoolPatience is for how long a slow reader of the output may hold up an answer of the agent.
	// The agent drops a client that reads nothing for a minute, and a pager may wait for ever.
	spoolPatience = 10 * time.Second
	// chunkBytes is the size from which output is handed to a spool.
	chunkBytes = 64 << 10
	// maxSpooled is how many chunks a spool holds, which is enough for the JSON of any usual map.
	maxSpooled = 512 << 20 / chunkBytes
)

// A spool writes chunks of output in the background. For spoolPatience it accepts them only as fast
// as they are written, so that they need no memory. After that it keeps those that have to wait.
type spool struct {
	chunks  chan []byte
	taken   chan struct{} // It signals that a chunk has left the queue.
	ended   chan struct{} // It is closed after the last write, or after one that has failed.
	err     error         // It may be read once ended is closed.
	patient context.Context
	release context.CancelFunc
}

func startSpool(ctx context.Context, out io.Writer) *spool {
	s := &spool{chunks: make(chan []byte, maxSpooled), taken: make(chan struct{}, 1), ended: make(chan struct{})}
	s.patient, s.release = context.WithTimeout(ctx, spoolPatience)
	go s.writeTo(out)
	return s
}

func (s *spool) writeTo(out io.Writer) {
	defer close(s.ended)
	for chunk := range s.chunks {
		select {
		case s.taken <- struct{}{}:
		default:
		}
		_, s.err = out.Write(chunk)
		if s.err != nil {
			return
		}
	}
}

// put takes over a chunk. It may return the error of an earlier write.
func (s *spool) put(chunk []byte) error {
	select {
	case s.chunks <- chunk:
	case <-s.ended:
		return s.err
	}
	for len(s.chunks) > 0 {
		select {
		case <-s.taken:
		case <-s.patient.Done():
			return nil
		case <-s.ended:
			return s.err
		}
	}
	return nil
}

// finish waits until all chunks are written, or one has failed.
func (s *spool) finish() error {
	s.release()
	close(s.chunks)
	<-s.ended
	return s.err
}
