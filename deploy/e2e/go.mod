module github.com/selkie-go/selkie/deploy/e2e

go 1.26.0

require github.com/selkie-go/selkie v0.0.0

replace github.com/selkie-go/selkie => ../..
