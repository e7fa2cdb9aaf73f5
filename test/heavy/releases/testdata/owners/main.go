// Command owners is a member of the version that it is built with. For each line of its input it prints the two
// owners of 10,000 keys, as one line. Its arguments are its address, a seed and a key file.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/selkie-go/selkie"
)

func main() {
	text, err := os.ReadFile(os.Args[3])
	check(err)
	words := strings.Fields(string(text))
	key, err := selkie.ParseKey(words[len(words)-1])
	check(err)
	node, err := selkie.Start(context.Background(), selkie.Config{
		Bind: os.Args[1], Seeds: os.Args[2:3], Cluster: "default", Keys: []selkie.Key{key}, Name: "program",
	})
	check(err)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var owners []string
		for key := range 10_000 {
			for _, m := range node.Owners(fmt.Sprint("key-", key), 2) {
				owners = append(owners, m.Addr().String())
			}
		}
		fmt.Fprintln(os.Stdout, strings.Join(owners, " "))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
