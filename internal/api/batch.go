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
	return storeObjects(field, list, MaxBatchEntries, entries, func(entry *WriteRequest) error {
		if entry.Sync || entry.TimeoutSeconds != 0 {
			return errors.New("sync and timeout_seconds belong to the whole batch")
		}
		return nil
	})
}

// storeObjects decodes a list of at most most objects by the rules of their type, and by those of
// check.
func storeObjects[T any](field string, list json.RawMessage, most int, all *[]T, check func(*T) error) error {
	if list[0] != '[' {
		return fmt.Errorf("%s must be a list of objects, not %s", field, shown(list))
	}
	count := countElements(list)
	if count > most {
		return fmt.Errorf("%s has more than %d elements", field, most)
	}
	*all = make([]T, 0, count)
	var one, zero T
	f := fieldsOf(&one)
	for object := range elements(list) {
		one = zero
		f.reset()
		err := errNoObject
		if object[0] == '{' {
			err = cmp.Or(f.decodeObject(object, nil, &one), check(&one))
		}
		if err != nil {
			return fmt.Errorf("%s[%d]: %w", field, len(*all), err)
		}
		*all = append(*all, one)
	}
	return nil
}
