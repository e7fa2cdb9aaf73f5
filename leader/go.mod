module github.com/selkie-go/selkie/leader

go 1.27.0

require (
	github.com/selkie-go/selkie v0.0.0-00010101000000-000000000000
	go.etcd.io/bbolt v1.5.1
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)

require golang.org/x/sys v0.51.0 // indirect

// Until the first version is published, the module is built from this tree.
// The required version is lower than any commit, so that users can get both modules from one commit.
replace github.com/selkie-go/selkie => ..
