// Release has the steps of .ci/release that need more than a shell. Each prints its result to
// standard output:
//
//	release notes VERSION                 the section of CHANGELOG.md for this version
//	release page VERSION FILE             a Markdown file whose links work outside the repository
//	release image VERSION ARCH DIRECTORY  the container image for the unpacked archive in a directory
//
// It runs in the root of the repository. The files of the image get the time in SOURCE_DATE_EPOCH.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"
)

func main() {
	if err := run(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(out io.Writer, args []string) error {
	var text string
	var err error
	switch repository := os.DirFS("."); {
	case len(args) == 2 && args[0] == "notes":
		text, err = notes(repository, args[1])
	case len(args) == 3 && args[0] == "page":
		text, err = page(repository, args[1], args[2])
	case len(args) == 4 && args[0] == "image":
		seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
		if err != nil {
			return fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
		}
		return writeImage(out, os.DirFS(args[3]), args[1], args[2], time.Unix(seconds, 0).UTC())
	default:
		return errors.New("usage: release notes VERSION | page VERSION FILE | image VERSION ARCH DIRECTORY")
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(out, text)
	return err
}
