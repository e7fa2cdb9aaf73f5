package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"
)

// This file checks the structure of the database before bbolt relies on it. bbolt has checksums
// only for its first two pages, and its own Check trusts the lengths and links in the others. One
// wrong bit there makes it follow a cycle, or allocate by a length, until the memory is full.

// These constants describe the format of bbolt, which has the byte order of the machine.
const (
	metaPages = 2

	headerSize     = 16 // A page begins with its ID, its kind, its count and its overflow.
	kindOffset     = 8
	countOffset    = 10
	overflowOffset = 12
	branchKind     = 0x01
	leafKind       = 0x02

	elementSize = 16 // A branch has a position, a key's size and a child in each element.
	childOffset = 8  // A leaf has flags, a position, and the sizes of a key and a value.
	bucketFlag  = 0x01
	bucketSize  = 16 // A bucket begins with its root, which is 0 if its only page follows.
)

var order = binary.NativeEndian

// A pageWalk visits each page of a file at most once.
type pageWalk struct {
	file     io.ReaderAt
	pageSize uint64
	isUsed   []bool
}

// checkPages returns an error unless each page is either free, or used exactly once, and all
// records lie within their pages.
func checkPages(tx *bbolt.Tx, file io.ReaderAt) error {
	w := pageWalk{file: file, pageSize: uint64(tx.DB().Info().PageSize)}
	w.isUsed = make([]bool, uint64(tx.Size())/w.pageSize)
	if err := w.visit(uint64(tx.Cursor().Bucket().Root())); err != nil {
		return err
	}
	lists := 0
	for id := metaPages; id < len(w.isUsed); id++ {
		info, err := tx.Page(id)
		switch {
		case err != nil:
			return err
		case info.Type == "freelist" && !w.isUsed[id]:
			lists++
			if _, err := w.take(uint64(id)); err != nil {
				return err
			}
		case w.isUsed[id] == (info.Type == "free"):
			return fmt.Errorf("its list of free pages is wrong about page %d", id)
		}
	}
	if lists != 1 {
		return fmt.Errorf("it has %d lists of free pages", lists)
	}
	return nil
}

// take reads a page with those into which it overflows, and marks them as used.
func (w *pageWalk) take(id uint64) ([]byte, error) {
	count := uint64(len(w.isUsed))
	if id < metaPages || id >= count {
		return nil, fmt.Errorf("it has no page %d", id)
	}
	var header [headerSize]byte
	if _, err := w.file.ReadAt(header[:], int64(id*w.pageSize)); err != nil {
		return nil, err
	}
	end := id + 1 + uint64(order.Uint32(header[overflowOffset:]))
	if order.Uint64(header[:]) != id || end > count {
		return nil, fmt.Errorf("its page %d has a wrong header", id)
	}
	for used := id; used < end; used++ {
		if w.isUsed[used] {
			return nil, fmt.Errorf("its page %d is used twice", used)
		}
		w.isUsed[used] = true
	}
	page := make([]byte, (end-id)*w.pageSize)
	_, err := w.file.ReadAt(page, int64(id*w.pageSize))
	return page, err
}

// visit checks a page and all pages below it.
func (w *pageWalk) visit(id uint64) error {
	page, err := w.take(id)
	if err != nil {
		return err
	}
	return w.visitElements(page)
}

var errOutsidePage = errors.New("a record reaches beyond its page")

func (w *pageWalk) visitElements(page []byte) error {
	if len(page) < headerSize {
		return errOutsidePage
	}
	count := int(order.Uint16(page[countOffset:]))
	if headerSize+count*elementSize > len(page) {
		return errOutsidePage
	}
	var visit func(element []byte) error
	switch kind := order.Uint16(page[kindOffset:]); {
	case kind == leafKind:
		visit = w.visitRecord
	case kind == branchKind && count > 0:
		visit = w.visitChild
	default:
		return errors.New("a page of its tree is neither a branch nor a leaf")
	}
	for i := range count {
		if err := visit(page[headerSize+i*elementSize:]); err != nil {
			return err
		}
	}
	return nil
}

// visitChild checks the element of a branch, which is followed by the rest of its page.
func (w *pageWalk) visitChild(element []byte) error {
	position, keySize := uint64(order.Uint32(element)), uint64(order.Uint32(element[4:]))
	if position+keySize > uint64(len(element)) {
		return errOutsidePage
	}
	return w.visit(order.Uint64(element[childOffset:]))
}

// visitRecord checks the element of a leaf, which is followed by the rest of its page.
func (w *pageWalk) visitRecord(element []byte) error {
	start := uint64(order.Uint32(element[4:])) + uint64(order.Uint32(element[8:]))
	end := start + uint64(order.Uint32(element[12:]))
	if start < elementSize || end > uint64(len(element)) {
		return errOutsidePage
	}
	value := element[start:end]
	switch {
	case order.Uint32(element)&bucketFlag == 0:
		return nil
	case len(value) < bucketSize:
		return errOutsidePage
	case order.Uint64(value) != 0:
		return w.visit(order.Uint64(value))
	}
	return w.visitElements(value[bucketSize:])
}
