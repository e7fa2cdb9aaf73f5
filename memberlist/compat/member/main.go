// Member is a Serf member for the tests, which build it with either memberlist. Its arguments are its
// name, its port, and seeds. It prints its port and then its events. Each line of input is a user event,
// and at the end of input it leaves.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/hashicorp/serf/serf"
)

func main() {
	events := make(chan serf.Event, 1024)
	c := serf.DefaultConfig()
	c.NodeName, c.EventCh = os.Args[1], events
	m := c.MemberlistConfig
	m.BindAddr, m.Label, m.SecretKey = "127.0.0.1", "mixed", make([]byte, 32)
	m.BindPort, _ = strconv.Atoi(os.Args[2])
	s, err := serf.Create(c)
	check(err)
	_, err = s.Join(os.Args[3:], true)
	check(err)
	fmt.Println(s.LocalMember().Port)
	go report(events)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		check(s.UserEvent(lines.Text(), nil, false))
	}
	check(s.Leave())
}

func report(events <-chan serf.Event) {
	for event := range events {
		switch e := event.(type) {
		case serf.UserEvent:
			fmt.Println("user", e.Name)
		case serf.MemberEvent:
			for _, m := range e.Members {
				fmt.Println(e.Type, m.Name)
			}
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
