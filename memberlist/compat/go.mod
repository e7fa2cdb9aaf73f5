// The requirements are those of the suites in main.go, which nothing here imports. So do not run
// "go mod tidy": after a change run the suites once with GOFLAGS=-mod=mod.
module github.com/selkie-go/selkie/memberlist/compat

go 1.27.0

require (
	github.com/grafana/dskit v0.0.0-20250317084829-9cdd36a91f10
	github.com/hashicorp/memberlist v0.7.0
	github.com/hashicorp/serf v0.11.0
	github.com/olric-data/olric v0.7.2
	github.com/prometheus/alertmanager v0.35.1
)

require (
	github.com/golang/snappy v1.0.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.7.0 // indirect
	github.com/hashicorp/go-msgpack/v2 v2.1.5 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/selkie-go/selkie v0.0.0 // indirect
)

replace github.com/hashicorp/memberlist => ../

// Until the first version is published, the module is built from this tree.
replace github.com/selkie-go/selkie => ../..
