//go:build !unix

package main

import (
	"log"
	"time"
)

// cpuTime exits with an error, because the probe can read its CPU time only on Unix.
func cpuTime() time.Duration {
	log.Fatal("measuring CPU time needs a Unix system")
	return 0
}
