module github.com/selkie-go/selkie/internal/dev/chaos

go 1.26.0

require (
	github.com/selkie-go/selkie v0.0.0
	github.com/selkie-go/selkie/leader v0.0.0
)

require (
	go.etcd.io/bbolt v1.5.1 // indirect
	go.etcd.io/raft/v3 v3.7.0 // indirect
	golang.org/x/sys v0.48.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace github.com/selkie-go/selkie => ../../..

replace github.com/selkie-go/selkie/leader => ../../../leader
