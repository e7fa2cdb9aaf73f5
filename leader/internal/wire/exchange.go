package wire

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/selkie-go/selkie"
)

// MaxBatch is how many requests one message may have.
const MaxBatch = 256

// Exchange sends requests to a member as one JSON array, and returns a reply for each.
func Exchange(ctx context.Context, topic *selkie.Topic, to selkie.ID, requests []Request) (replies []Reply, err error) {
	payload, err := topic.Request(ctx, to, Encode(requests))
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(payload, &replies); err != nil {
		return nil, err
	}
	if len(replies) != len(requests) {
		return nil, fmt.Errorf("%d requests got %d replies", len(requests), len(replies))
	}
	return replies, nil
}

// Ask is Exchange for one request.
func Ask(ctx context.Context, topic *selkie.Topic, to selkie.ID, r Request) (Reply, error) {
	replies, err := Exchange(ctx, topic, to, []Request{r})
	if err != nil {
		return Reply{}, err
	}
	return replies[0], nil
}
