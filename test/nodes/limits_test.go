package nodes

import "time"

// These are times and limits that users can observe. A change of one is a change of behaviour, so
// the tests state them independently of the code.
const (
	receiveGrace    = 2 * time.Second  // how long a sender waits for the first call of Receive
	refusalShown    = 5 * time.Minute  // how long a refused address is named
	incidentShown   = 10 * time.Minute // how long an incident counts as a problem
	mapsFileOnDisk  = "maps"           // the file of the maps in a data directory
	restartTime     = 20 * time.Second // how long saved members have to return after a clean stop
	readyTimeout    = 10 * time.Second // how long a joining node waits without progress
	topicNameLimit  = 255              // bytes
	topicLimit      = 256              // of one node
	viewRefresh     = time.Minute      // how often the members are compared with the records of the protocol
	saveInterval    = 10 * time.Second // how often a changed state is saved
	diskTimeout     = 5 * time.Second  // how long Close waits for the disk
	lookupInterval  = time.Minute      // how often an advertised name is looked up
	inspectionLimit = 16               // how many inspections a node answers at once
)
