package api

// A Disk is the result of a test of the agent's data directory.
type Disk struct {
	Dir          string  `json:"dir"`                  // Dir is empty if the agent has no directory yet.
	WriteSeconds float64 `json:"write_seconds"`        // Writing and flushing a small file took this long.
	FreeBytes    *uint64 `json:"free_bytes,omitempty"` // The space available to the agent's user is nil if unknown.
	Error        string  `json:"error,omitempty"`      // Error says why the file was not written.
}
