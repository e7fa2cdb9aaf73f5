package memberlist

import (
	"bytes"
	"sync"
)

// A localNode is the one node that the program gets for this member. Its Meta is shared in both
// directions: the program may write it at any time, and UpdateNode stores the result of NodeMeta
// there. The program takes no lock, so Meta is read only when it is about to be announced, and it
// is never written while a delegate has the node.
type localNode struct {
	node *Node

	mu       sync.Mutex
	seen     []byte // a copy of Meta as it was last read or stored
	isDue    bool   // seen has yet to be written to the node
	borrowed int    // how many calls of delegates have the node
}

func newLocalNode(n *Node) *localNode { return &localNode{node: n, seen: bytes.Clone(n.Meta)} }

// load returns the metadata, and whether the program has changed it since the last load or store.
// The caller must not modify the result.
func (l *localNode) load() (meta []byte, isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isNew = !l.isDue && !bytes.Equal(l.node.Meta, l.seen); isNew {
		l.seen = bytes.Clone(l.node.Meta)
	}
	return l.seen, isNew
}

// store sets the metadata, as soon as no delegate has the node.
func (l *localNode) store(meta []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen = bytes.Clone(meta)
	l.isDue = true
	l.settle()
}

// settle makes the write that is due, if that is safe. The caller holds the lock.
func (l *localNode) settle() {
	if !l.isDue || l.borrowed > 0 {
		return
	}
	if l.isDue = false; !bytes.Equal(l.node.Meta, l.seen) {
		l.node.Meta = bytes.Clone(l.seen)
	}
}

// lend calls a delegate with the node.
func (l *localNode) lend(call func(*Node)) {
	l.addBorrowers(1)
	defer l.addBorrowers(-1)
	call(l.node)
}

func (l *localNode) addBorrowers(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.borrowed += n
	l.settle()
}
