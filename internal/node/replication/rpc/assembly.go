package rpc

// An assembly puts the pieces of a call or a result together, in whatever order they arrive.
type assembly struct {
	data  []byte         // data has the bytes up to the first gap.
	ahead map[int][]byte // ahead has the pieces after the first gap, by offset.
	size  int            // size counts the bytes of data and ahead together.
}

// add copies the piece at offset, unless it is a duplicate or too many out-of-order pieces are
// buffered.
func (a *assembly) add(offset int, b []byte) {
	if offset > len(a.data) {
		if _, isKnown := a.ahead[offset]; !isKnown && len(a.ahead) < maxWindow {
			if a.ahead == nil {
				a.ahead = make(map[int][]byte)
			}
			a.ahead[offset] = append([]byte(nil), b...)
			a.size += len(b)
		}
		return
	}
	fresh := b[min(len(b), len(a.data)-offset):]
	a.data = append(a.data, fresh...)
	a.size += len(fresh)
	for offset, b := range a.ahead {
		if offset <= len(a.data) {
			delete(a.ahead, offset)
			a.size -= len(b)
			a.add(offset, b)
			return
		}
	}
}
