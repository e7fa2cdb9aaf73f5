package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
)

// This file recognises the dumps of other stores that an import cannot read.

const etcdConversion = `etcdctl get --prefix PREFIX -w json | ` +
	`jq -c '.kvs[]? | {key: (.key | @base64d), key_bytes: .key, value: (.value // "")}'`

var errConsulFolder = errors.New(`the entry is from Consul's ?recurse, which writes null ` +
	`for a folder or an empty value: import the output of "consul kv export" instead`)

// whyForeign explains the error of an entry by the store that has written it, if its fields show
// that. The object may be cut off.
func whyForeign(object json.RawMessage, err error) error {
	fields := maps.Collect(leadingMembers(object))
	switch {
	case fields["mod_revision"] != nil, bytes.Contains(fields["header"], []byte(`"cluster_id"`)):
		return fmt.Errorf("the input is a dump of etcd, which cannot be imported as it is: convert it with %s", etcdConversion)
	case fields["ModifyIndex"] != nil && string(fields["Value"]) == "null":
		return errConsulFolder
	}
	return err
}

// leadingMembers is like members for an object that may be malformed or cut off.
func leadingMembers(object json.RawMessage) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(object))
		for _, err := d.Token(); err == nil && d.More(); {
			var token json.Token
			var value json.RawMessage
			if token, err = d.Token(); err == nil {
				err = d.Decode(&value)
			}
			if name, _ := token.(string); err == nil && !yield(name, value) {
				return
			}
		}
	}
}
