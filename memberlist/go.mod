module github.com/selkie-go/selkie/memberlist

go 1.27.0

// The versions of go-metrics are not the latest, so that Raft v1.7 and Serf v0.10 still compile.
require (
	github.com/armon/go-metrics v0.4.1
	github.com/golang/snappy v1.0.0
	github.com/hashicorp/go-metrics v0.5.4
	github.com/selkie-go/selkie v0.0.0-00010101000000-000000000000
)

require (
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
)

// Until the first version is published, the module is built from this tree.
// The required version is lower than any commit, so that users can get both modules from one commit.
replace github.com/selkie-go/selkie => ..
