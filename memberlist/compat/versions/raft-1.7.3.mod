// A program with Raft v1.7.3, for .ci/dependents.
module github.com/selkie-go/selkie/memberlist/compat

go 1.27.0

require (
	github.com/hashicorp/memberlist v0.5.0
	github.com/hashicorp/raft v1.7.3
)

require (
	github.com/armon/go-metrics v0.4.1 // indirect
	github.com/fatih/color v1.13.0 // indirect
	github.com/golang/snappy v1.0.0 // indirect
	github.com/hashicorp/go-hclog v1.6.2 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.5.4 // indirect
	github.com/hashicorp/go-msgpack/v2 v2.1.2 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/mattn/go-colorable v0.1.12 // indirect
	github.com/mattn/go-isatty v0.0.14 // indirect
	github.com/selkie-go/selkie v0.0.0 // indirect
	golang.org/x/sys v0.13.0 // indirect
)

replace github.com/hashicorp/memberlist => ../

// Until the first version is published, the module is built from this tree.
replace github.com/selkie-go/selkie => ../..
