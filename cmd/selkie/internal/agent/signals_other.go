//go:build !unix

package agent

import "os"

// notifyMore does nothing: there are no such signals here.
func notifyMore(_, _, _, _ chan<- os.Signal) {}
