package api

import (
	"bytes"
	"errors"
	"fmt"
)

// This file recognises the dumps of other stores that an import cannot read.

var errEtcdDump = errors.New(`this is a dump of etcd, whose keys are in base64: convert the output of "etcdctl get -w json" with ` +
	`jq -c '.kvs[] | {key: (.key | @base64d), value: (.value // "")}'`)

// whyForeign explains the error of an entry by the store that has written it, if its fields show
// that. The object may be cut off.
func whyForeign(object []byte, err error) error {
	for name, value := range members(object) {
		switch {
		case name == "mod_revision", name == "header" && bytes.Contains(value, []byte(`"cluster_id"`)):
			return errEtcdDump
		case name == "ModifyIndex":
			return fmt.Errorf(`this is an answer of Consul's HTTP API, as to ?recurse: import the output of "consul kv export" instead (%w)`, err)
		}
	}
	return err
}
