package socket

import "sync"

// These limits apply if the process may open enough files.
const (
	// connectionLimit is the number of connections for DNS. The API serves half as many ordinary
	// requests.
	connectionLimit = 256
	// adminLimit is the number of connections to the API, apart from those for streams and writes.
	// Each holder and contender of a lease has one.
	adminLimit  = 2048
	streamLimit = 240
	writeLimit  = 256
)

// MaxConnections returns the limit of this process.
var MaxConnections = sync.OnceValue(func() int { return maxConnections(MaxFiles()) })

func maxConnections(maxFiles int) int { return max(min(connectionLimit, maxFiles/4), 16) }

func maxRequestConnections(maxFiles int) int {
	return max(min(adminLimit, maxFiles/4), maxConnections(maxFiles))
}

// maxAdminConnections adds four connections for every three streams or writes, because a listener
// keeps a quarter of its connections for new clients.
func maxAdminConnections(maxFiles int) int {
	return maxRequestConnections(maxFiles) + (MaxStreams(maxFiles)+MaxWrites(maxFiles)+2)/3*4
}

// MaxStreams returns how many streams the API may serve in a process that may open maxFiles files.
func MaxStreams(maxFiles int) int { return max(min(streamLimit, maxFiles/16), 4) }

// MaxWrites returns how many writes to maps the API may serve at a time in a process that may open
// maxFiles files.
func MaxWrites(maxFiles int) int { return max(min(writeLimit, maxFiles/8), 8) }

// MaxRequests returns how many requests about leases, and how many others, the API may serve at a
// time in a process that may open maxFiles files. Together they leave room for probes.
func MaxRequests(maxFiles int) (leases, others int) {
	connections := maxRequestConnections(maxFiles)
	others = maxConnections(maxFiles) / 2
	return connections/4*3 - others - max(connections/32, 1), others
}
