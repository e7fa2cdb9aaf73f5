module github.com/selkie-go/selkie/examples/scheduler

go 1.27.0

require (
	github.com/selkie-go/selkie v0.0.0
	github.com/selkie-go/selkie/leader v0.0.0
)

require (
	go.etcd.io/bbolt v1.5.1 // indirect
	go.etcd.io/raft/v3 v3.7.0 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/selkie-go/selkie => ../..

replace github.com/selkie-go/selkie/leader => ../../leader
