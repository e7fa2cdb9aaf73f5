package client_test

import (
	"context"
	"log"

	"github.com/selkie-go/selkie/client"
)

func Example() {
	c, err := client.New("http://localhost:8080/selkie", client.Options{})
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
