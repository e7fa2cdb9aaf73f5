package client_test

import (
	"context"
	"log"
	"os"

	"github.com/selkie-go/selkie/client"
)

func Example() {
	token := os.Getenv("SELKIE_ADMIN_TOKEN")
	c, err := client.New("http://localhost:8001/selkie", client.Options{Token: token})
	if err != nil {
		log.Fatal(err)
	}
	for event, err := range c.Events(context.Background()) {
		if err != nil {
			log.Fatal(err)
		}
		log.Println(event.Kind, event.Member)
	}
}

// This keeps a copy of a shared map, which outlasts restarts of the agent.
func ExampleReconnect() {
	c, err := client.New("unix:///run/selkie/7946.sock", client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	settings := make(map[string]string)
	for batch, err := range client.Reconnect(ctx, c.WatchMapBatches(ctx, "settings")) {
		if err != nil {
			log.Println(err) // The copy stays as it is. The loop ends if another attempt cannot help.
			continue
		}
		if batch.Snapshot {
			clear(settings)
		}
		for _, e := range batch.Entries {
			if e.Deleted {
				delete(settings, e.Key)
			} else {
				settings[e.Key] = string(e.Value)
			}
		}
		log.Println(settings)
	}
}
