package api

import (
	"fmt"
	"strings"
	"testing"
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
