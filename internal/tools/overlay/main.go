// Command overlay writes the files that plant all bugs of package mutate, and prints the argument
// for "go build -overlay". Its arguments are the directory of the root module, one for the files,
// and optionally another list than bugs.txt.
package main

import (
	"fmt"
	"os"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

func main() {
	if len(os.Args) != 3 && len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: overlay ROOT DIRECTORY [LIST]")
		os.Exit(2)
	}
	list := "bugs.txt"
	if len(os.Args) == 4 {
		list = os.Args[3]
	}
	overlay, err := mutate.OverlayOf(list, os.Args[1], os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(overlay)
}
