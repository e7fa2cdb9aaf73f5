// The requirements of the suites of Grafana's programs. What ../go.mod says about tidying holds here too.
module github.com/selkie-go/selkie/memberlist/compat

go 1.27.0

require (
	github.com/grafana/ckit v0.0.0-20260226120531-bbed30d6364e
	github.com/grafana/dskit v0.0.0-20260909113722-8b24b9af5808
	github.com/hashicorp/go-metrics v0.6.1
	github.com/hashicorp/memberlist v0.6.0
)

require (
	github.com/golang/snappy v1.0.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/selkie-go/selkie v0.0.0 // indirect
)

replace github.com/hashicorp/memberlist => ../

// Until the first version is published, the module is built from this tree.
replace github.com/selkie-go/selkie => ../..
