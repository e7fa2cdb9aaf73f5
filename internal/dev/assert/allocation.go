package assert

import "runtime"

// Allocated returns how many bytes the process allocates on the heap while f runs, including those
// that it frees again.
func Allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}
