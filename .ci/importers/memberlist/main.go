// This program is written for memberlist: one member joins another. .ci/release runs it with a
// replace line.
package main

import (
	"log"

	"github.com/hashicorp/memberlist"
)

func main() {
	a, b := start("a"), start("b")
	if _, err := b.Join([]string{a.LocalNode().Address()}); err != nil || b.NumMembers() != 2 {
		log.Fatal(b.Members(), err)
	}
	log.Println("members:", b.Members())
}

func start(name string) *memberlist.Memberlist {
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.BindPort = name, "127.0.0.1", 0
	list, err := memberlist.Create(cfg)
	if err != nil {
		log.Fatal(err)
	}
	return list
}
