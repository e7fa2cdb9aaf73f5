module github.com/selkie-go/selkie/lab

go 1.27.0

require (
	github.com/rogpeppe/go-internal v1.16.0
	github.com/selkie-go/selkie v0.0.0
	github.com/spf13/cobra v1.10.2
	golang.org/x/term v0.49.0
)

require (
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/spf13/pflag v1.1.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/tools v0.54.0 // indirect
)

// Until the first version is published, the lab is built from this tree.
replace github.com/selkie-go/selkie => ..
