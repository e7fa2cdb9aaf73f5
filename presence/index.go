package presence

import (
	"iter"
	"slices"
	"sort"
)

// A keyIndex is a sorted set of keys. It is divided into blocks, so that a change moves only a few
// hundred of them.
type keyIndex struct {
	blocks [][]string // No block is empty.
}

const maxBlock = 256

// find returns the block and the position at which a key is or belongs. There must be a block.
func (x *keyIndex) find(key string) (block, position int) {
	block = sort.Search(len(x.blocks)-1, func(i int) bool { return x.blocks[i+1][0] > key })
	position, _ = slices.BinarySearch(x.blocks[block], key)
	return block, position
}

// add adds a key that the index lacks.
func (x *keyIndex) add(key string) {
	if len(x.blocks) == 0 {
		x.blocks = [][]string{{key}}
		return
	}
	block, position := x.find(key)
	keys := slices.Insert(x.blocks[block], position, key)
	x.blocks[block] = keys
	if len(keys) > maxBlock {
		x.blocks[block] = slices.Clone(keys[:maxBlock/2])
		x.blocks = slices.Insert(x.blocks, block+1, slices.Clone(keys[maxBlock/2:]))
	}
}

// remove removes a key that the index has.
func (x *keyIndex) remove(key string) {
	block, position := x.find(key)
	keys := slices.Delete(x.blocks[block], position, position+1)
	switch {
	case len(keys) == 0:
		x.blocks = slices.Delete(x.blocks, block, block+1)
	case len(keys) < cap(keys)/4:
		x.blocks[block] = slices.Clone(keys)
	default:
		x.blocks[block] = keys
	}
}

// from yields the keys in order, beginning with the first that is not less than the argument.
func (x *keyIndex) from(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if len(x.blocks) == 0 {
			return
		}
		block, position := x.find(first)
		for _, keys := range x.blocks[block:] {
			for _, key := range keys[position:] {
				if !yield(key) {
					return
				}
			}
			position = 0
		}
	}
}
