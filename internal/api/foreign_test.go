package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestErrorOfAnImportNamesTheStoreOfADump(t *testing.T) {
	const (
		etcdHeader = `{"header":{"cluster_id":1,"member_id":2,"revision":3,"raft_term":2},"kvs":[`
		etcdEntry  = `{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="}`
		consul     = `{"LockIndex":0,"Key":"a/","Flags":0,"Value":%s,"CreateIndex":5,"ModifyIndex":5}`
	)
	manyEntries := strings.Repeat(etcdEntry+",", maxExportedEntry/len(etcdEntry))
	for name, test := range map[string]struct{ text, want string }{
		"etcd":                 {etcdHeader + etcdEntry + `],"count":1}`, "a dump of etcd"},
		"a large dump":         {etcdHeader + manyEntries + etcdEntry + `]}`, "a dump of etcd"},
		"only etcd's entries":  {"[" + etcdEntry + "]", "a dump of etcd"},
		"a folder of Consul":   {"[" + fmt.Sprintf(consul, "null") + "]", `"consul kv export"`},
		"a value of Consul":    {"[" + fmt.Sprintf(consul, `"MQ=="`) + "]", "<nil>"},
		"a header of any kind": {`{"header":"x"}`, "key"},
	} {
		var last error
		for _, err := range ReadExport(strings.NewReader(test.text)) {
			last = err
		}
		if got := fmt.Sprint(last); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// This is a line that the conversion of etcd's dump prints for a key that is not UTF-8.
func TestConvertedEntryOfEtcdKeepsItsKey(t *testing.T) {
	var entries []ExportedEntry
	for e, err := range ReadExport(strings.NewReader(`{"key":"b/\ufffd","key_bytes":"Yi//","value":"MQ=="}`)) {
		assert.Must(t, err)
		entries = append(entries, e)
	}
	assert.Equal(t, "the entries", entries, []ExportedEntry{{Line: 1, Key: "b/\xff", Value: []byte("1"), Form: Explicit}})
}
