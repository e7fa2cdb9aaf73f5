// Command kinds prints the kinds of events of the version that it is built with.
package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/selkie-go/selkie"
)

func main() {
	for kind := range 256 {
		if name := selkie.EventKind(kind).String(); !strings.HasPrefix(name, "EventKind(") {
			fmt.Fprintln(os.Stdout, name)
		}
	}
}
