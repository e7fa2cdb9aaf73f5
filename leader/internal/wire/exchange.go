package wire

import (
	"context"

	"github.com/selkie-go/selkie"
)

// MaxBatch is how many requests one message may have.
const MaxBatch = 256

// Exchange sends requests to a member as one JSON array, and returns a reply for each.
func Exchange(ctx context.Context, topic *selkie.Topic, to selkie.ID, requests []Request) ([]Reply, error) {
	payload, err := topic.Request(ctx, to, Encode(requests))
	if err != nil {
		return nil, err
	}
	return decodeReplies(payload, len(requests))
}

// Ask is Exchange for one request.
func Ask(ctx context.Context, topic *selkie.Topic, to selkie.ID, r Request) (Reply, error) {
	replies, err := Exchange(ctx, topic, to, []Request{r})
	if err != nil {
		return Reply{}, err
	}
	return replies[0], nil
}
