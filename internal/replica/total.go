package replica

// A total sums up some entries.
type total struct {
	sum   uint64 // of their sums, by exclusive or
	count int
}

// add notes that an entry has come (1) or gone (-1).
func (t *total) add(e *Entry, sign int) {
	t.sum ^= e.sum
	t.count += sign
}
