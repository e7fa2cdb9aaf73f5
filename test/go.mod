// This module is in the workspace. Tests with large dependencies belong in the module heavy.
module github.com/selkie-go/selkie/test

go 1.27.0

require (
	github.com/armon/go-metrics v0.4.1 // indirect
	github.com/golang/snappy v1.0.0 // indirect
	github.com/google/btree v1.1.3 // indirect
	github.com/hashicorp/errwrap v1.1.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.7.0 // indirect
	github.com/hashicorp/go-multierror v1.1.1 // indirect
	github.com/hashicorp/go-sockaddr v1.0.7 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/sean-/seed v0.0.0-20170313163322-e2103e2c3529 // indirect
	go.etcd.io/bbolt v1.5.1 // indirect
	go.etcd.io/raft/v3 v3.7.0 // indirect
	golang.org/x/net v0.65.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

// Until the first version is published, the tests are built from this tree.
replace github.com/selkie-go/selkie => ..

replace github.com/selkie-go/selkie/memberlist => ../memberlist

replace github.com/selkie-go/selkie/leader => ../leader

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/hashicorp/go-msgpack/v2 v2.1.5
	github.com/hashicorp/memberlist v0.7.0
	github.com/miekg/dns v1.1.76
	github.com/selkie-go/selkie v0.0.0
	github.com/selkie-go/selkie/leader v0.0.0
	github.com/selkie-go/selkie/memberlist v0.0.0
	go.yaml.in/yaml/v3 v3.0.6
	golang.org/x/sys v0.51.0
)
