// Command overlay writes the files that plant all bugs of package mutate, and prints the argument for
// "go build -overlay". Its arguments are the directory of the root module and one for the files.
package main

import (
	"fmt"
	"os"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: overlay ROOT DIRECTORY")
		os.Exit(2)
	}
	overlay, err := mutate.Overlay(os.Args[1], os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(overlay)
}
