// A program with Serf v0.10.1, for .ci/dependents.
module github.com/selkie-go/selkie/memberlist/compat

go 1.27.0

require (
	github.com/armon/go-metrics v0.4.1
	github.com/hashicorp/memberlist v0.5.0
	github.com/hashicorp/serf v0.10.1
)

require (
	github.com/golang/snappy v1.0.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-msgpack v0.5.3 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/selkie-go/selkie v0.0.0 // indirect
)

replace github.com/hashicorp/memberlist => ../

// Until the first version is published, the module is built from this tree.
replace github.com/selkie-go/selkie => ../..
