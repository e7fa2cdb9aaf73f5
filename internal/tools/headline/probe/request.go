package main

import (
	"context"
	"time"
)

// measureRequest measures the mean round trip of consecutive requests of 100 bytes, in
// microseconds.
func measureRequest(cfg config) (result, error) {
	nodes, err := startConverged(cfg, 0)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	client, server := nodes[0], nodes[1]
	go func() {
		for m := range server.Receive(ctx) {
			_ = m.Respond(m.Payload) // The client notices a missing answer.
		}
	}()
	to, payload := server.Self().ID, make([]byte, 100)
	for began := time.Now(); time.Since(began) < cfg.warmup; {
		_, _ = client.Request(ctx, to, payload) // The server may not be receiving yet.
	}
	began, count := time.Now(), 0
	for ; time.Since(began) < cfg.duration; count++ {
		_, err := client.Request(ctx, to, payload)
		if err != nil {
			return nil, err
		}
	}
	return result{"time": {Value: time.Since(began).Seconds() * 1e6 / float64(count)}}, nil
}
