module github.com/selkie-go/selkie/memberlist

go 1.26.0

require (
	github.com/hashicorp/go-metrics v0.5.4
	github.com/selkie-go/selkie v0.0.0-00010101000000-000000000000
)

require github.com/armon/go-metrics v0.4.1

require (
	github.com/golang/snappy v0.0.4
	github.com/hashicorp/go-immutable-radix v1.0.0 // indirect
	github.com/hashicorp/golang-lru v0.5.0 // indirect
)

// Until the first version is published, the module is built from this tree.
// The required version is lower than any commit, so that users can get both modules from one commit.
replace github.com/selkie-go/selkie => ..
