package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/mapstream"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
)

// This file prints the entries of a map while they arrive.

// An entryCursor stands at one entry of a listing. The zero value has no listing.
type entryCursor struct {
	entry    client.Entry
	hasEntry bool  // It is false at the end of the listing, and after an error.
	err      error // It says why the listing has ended early.
	next     func() (client.Entry, bool)
	stop     func()
}

// open replaces the listing by the answer to a request, and moves to its first entry. The agent has
// chosen all entries by then.
func (c *entryCursor) open(request func(result any) error) error {
	c.close()
	c.err = nil
	c.next, c.stop = iter.Pull(func(yield func(client.Entry) bool) {
		visit := func(e client.Entry) error {
			if !yield(e) {
				return errors.New("the listing is no longer needed")
			}
			return nil
		}
		c.err = request(api.BodyReader(func(body io.Reader) error { return mapstream.ReadList(body, visit) }))
	})
	return c.advance()
}

func (c *entryCursor) advance() error {
	c.entry, c.hasEntry = c.next()
	return c.err
}

func (c *entryCursor) close() {
	if c.stop != nil {
		c.stop()
	}
}

// printListing prints the entries from the cursor on.
func (a *app) printListing(ctx context.Context, entries *entryCursor) error {
	if !entries.hasEntry && a.output == "json" {
		return printList(a, []markedEntry{})
	}
	out := startSpool(ctx, a.out)
	err := a.spoolListing(out, entries)
	return cmp.Or(err, out.finish())
}

func (a *app) spoolListing(out *spool, entries *entryCursor) error {
	var chunk bytes.Buffer
	hasPrinted := false
	for isFirst := true; entries.hasEntry; isFirst = false {
		e := entries.entry
		err := entries.advance()
		if err != nil && hasPrinted {
			return a.breakOffListing(out, err)
		}
		if err != nil {
			return err
		}
		if err := a.formatListed(&chunk, e, isFirst, !entries.hasEntry); err != nil {
			return err
		}
		if chunk.Len() < chunkBytes && entries.hasEntry {
			continue
		}
		if err := out.put(bytes.Clone(chunk.Bytes())); err != nil {
			return err
		}
		chunk.Reset()
		hasPrinted = true
	}
	return nil
}

// breakOffListing leaves invalid JSON, so that a reader in a pipeline fails even if it does not look
// for the mark of the last entry. A JSON list lacks its end anyway.
func (a *app) breakOffListing(out *spool, cause error) error {
	if a.output == "jsonl" {
		_ = out.put([]byte("{\n")) // The cause is the more useful error.
	}
	return fmt.Errorf("the listing is cut off, which also happens if this command is suspended for a minute: %w", cause)
}

// formatListed appends an entry in the format of --output. The JSON is the same as that of printList.
func (a *app) formatListed(chunk *bytes.Buffer, e client.Entry, isFirst, isLast bool) error {
	if !a.wantsJSON() {
		return printEntryText(chunk, e)
	}
	marked := markEntry(e, isLast)
	if a.output == "jsonl" {
		return printLine(chunk, marked)
	}
	if isFirst {
		chunk.WriteString("[\n")
	}
	chunk.WriteString("  ")
	encoder := json.NewEncoder(escape.JSON(chunk))
	encoder.SetIndent("  ", "  ")
	if err := encoder.Encode(marked); err != nil {
		return err
	}
	if isLast {
		chunk.WriteString("]\n")
		return nil
	}
	chunk.Truncate(chunk.Len() - len("\n"))
	chunk.WriteString(",\n")
	return nil
}
