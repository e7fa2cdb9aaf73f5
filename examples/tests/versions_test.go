package tests

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
)

func currentRules(ctx context.Context, node *selkie.Node) ([]byte, error) {
	rules := node.Map("rules")
	for range rules.Watch(ctx) {
		name, hasName := rules.Get("current")
		version, hasVersion := rules.Get(string(name))
		if hasName && hasVersion {
			return version, nil
		}
	}
	return nil, errors.New("the current version has not arrived")
}

func TestReaderWaitsForAVersionWhoseNameArrivesFirst(t *testing.T) {
	withPair(t, func(t *testing.T, writer, reader *selkie.Node) {
		write := func(key, value string) {
			if err := writer.Map("rules").Set(key, []byte(value)); err != nil {
				t.Error(err)
			}
		}
		write("v1", "old rules")
		write("current", "v2")
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, func() { write("v2", "new rules") })

		got, err := currentRules(t.Context(), reader)
		if string(got) != "new rules" || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
