module github.com/selkie-go/selkie

go 1.27.0
