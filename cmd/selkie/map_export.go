package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/replica"
)

// This file reads and checks the export that 'selkie map import' is given.

// maxImported is the most bytes of entries that an import reads, as the limits of the maps count
// them. A map can be somewhat above its limit if members wrote to it on both sides of a cut.
const maxImported = replica.MaxBytes * 5 / 4

// readExport returns the checked entries of the file that the arguments name, or of standard input.
func (a *app) readExport(ctx context.Context, args []string) ([]api.ExportedEntry, error) {
	if len(args) > 0 && args[0] != "-" {
		return readExportFile(args[0])
	}
	return parseInput(ctx, a, exportInput, len(args) > 0, exportParser("standard input", maxImported))
}

func readExportFile(path string) ([]api.ExportedEntry, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return parseLimited(file, exportInput, exportParser(path, maxImported))
}

// exportParser returns a function that reads an export with up to maxBytes of entries, and names
// its source in errors.
func exportParser(source string, maxBytes int) func(io.Reader) ([]api.ExportedEntry, error) {
	return func(content io.Reader) ([]api.ExportedEntry, error) {
		var entries []api.ExportedEntry
		var size int
		lines := make(map[string]int)
		for e, err := range api.ReadExport(content) {
			if _, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
				return nil, err
			}
			size += replica.Overhead + len(e.Key) + len(e.Value)
			if size > maxBytes {
				return nil, exportInput.tooLarge()
			}
			if err := cmp.Or(err, checkExported(e, lines[e.Key])); err != nil {
				return nil, exit.Errorf(exit.Usage, "%s: %w; nothing was written", source, err)
			}
			lines[e.Key] = e.Line
			entries = append(entries, e)
		}
		return entries, nil
	}
}

// checkExported checks an entry whose key has occurred on an earlier line, or has not if that is
// zero.
func checkExported(e api.ExportedEntry, earlier int) error {
	switch {
	case earlier != 0:
		return fmt.Errorf("line %d: the key %s is also on line %d", e.Line, escape.Short(e.Key), earlier)
	case len(e.Key) > replica.MaxName:
		return fmt.Errorf("line %d: the key has %d bytes, and at most %d are allowed", e.Line, len(e.Key), replica.MaxName)
	case len(e.Value) > replica.MaxValue:
		return fmt.Errorf("line %d: the value has %d bytes, and at most %d are allowed", e.Line, len(e.Value), replica.MaxValue)
	}
	return nil
}
