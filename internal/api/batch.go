package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
)

// These are the limits of a [BatchRequest].
const (
	MaxBatchEntries = 1000
	MaxBatchBytes   = 1 << 20 // This limits the body.
)

// BatchSuffix follows the path of a map in the route for batches.
const BatchSuffix = "/batch"

// A BatchRequest sets and deletes entries of one map, in their order.
type BatchRequest struct {
	Entries        []WriteRequest `json:"entries"`
	Sync           bool           `json:"sync,omitempty"`
	TimeoutSeconds float64        `json:"timeout_seconds,omitempty"` // The timeout limits the wait for Sync.
}

// A BatchResult answers a [BatchRequest] that has succeeded.
type BatchResult struct {
	Applied int `json:"applied"`
	Written
}

// Unknown fields are refused, because one such as "atomic" may ask for more than a batch does.
func (*BatchRequest) check(f *fields) error {
	return cmp.Or(f.checkWriteOptions(), f.onlyKnown(), f.require("entries"))
}

// storeEntries decodes the entries of a batch by the rules of single writes.
func storeEntries(field string, list json.RawMessage, entries *[]WriteRequest) error {
	if list[0] != '[' {
		return fmt.Errorf("%s must be a list of objects, not %s", field, shown(list))
	}
	count := countElements(list)
	if count > MaxBatchEntries {
		return fmt.Errorf("%s has more than %d elements", field, MaxBatchEntries)
	}
	*entries = make([]WriteRequest, 0, count)
	var entry WriteRequest
	f := fieldsOf(&entry)
	for object := range elements(list) {
		entry = WriteRequest{}
		f.reset()
		if err := decodeEntry(f, object, &entry); err != nil {
			return fmt.Errorf("%s[%d]: %w", field, len(*entries), err)
		}
		*entries = append(*entries, entry)
	}
	return nil
}

func decodeEntry(f *fields, object json.RawMessage, entry *WriteRequest) error {
	if object[0] != '{' {
		return errNoObject
	}
	if err := f.decodeObject(object, nil, entry); err != nil {
		return err
	}
	if entry.Sync || entry.TimeoutSeconds != 0 {
		return errors.New("sync and timeout_seconds belong to the whole batch")
	}
	return nil
}
