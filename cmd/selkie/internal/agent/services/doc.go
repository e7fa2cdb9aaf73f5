// Package services decides what an agent offers: the services of its settings with their health
// checks, the instances that programs register, the services of leases, and the drains that
// withhold any of them.
//
// A [Manager] owns that state, the services' tags of the node, and the files drain, drain-NAME and
// standbys. Any goroutine may call it. Each checked instance has a goroutine, and each registered
// one has a timer. A write of a file has a goroutine too, which outlives its request if the disk
// hangs. Only Close waits for the commands of the checks.
//
// One more goroutine watches the ports of all instances, and withholds those to which callers
// cannot connect.
//
// The configured set, the registry, the watcher of the ports and the drainers each have a mutex,
// and call the announcer while they hold it. The announcer merges them, and calls only the node.
package services
