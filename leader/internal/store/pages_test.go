package store

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// grown returns the directory and the content of a file with branches, long records and free pages.
func grown(t *testing.T) (dir string, whole []byte) {
	t.Helper()
	dir = t.TempDir()
	s := open(t, dir)
	snapshot := snapshotAt(1)
	snapshot.Data = make([]byte, 3*os.Getpagesize())
	assert.Must(t, s.Reset(Identity{ID: 7, Group: 9}, snapshot))
	assert.Must(t, s.Save(appended(2, 2, 400)))
	assert.Must(t, s.Save(appended(3, 390, 420)))
	s.Close()
	whole, err := os.ReadFile(filepath.Join(dir, File))
	assert.Must(t, err)
	return dir, whole
}

// Without the check, these bits make bbolt allocate gigabytes, or follow a cycle.
func TestEachWrongBitInALengthOrALinkIsFound(t *testing.T) {
	dir, whole := grown(t)
	assert.Must(t, open(t, dir).db.View(func(tx *bbolt.Tx) error {
		assert.Must(t, checkPages(tx, bytes.NewReader(whole)))
		var places []int
		for id := metaPages; id < int(tx.Size())/os.Getpagesize(); id++ {
			info, err := tx.Page(id)
			assert.Must(t, err)
			start := id * os.Getpagesize()
			switch info.Type {
			case "branch":
				child := start + headerSize + childOffset
				places = append(places, start+overflowOffset, child, child+elementSize)
			case "leaf", "freelist":
				places = append(places, start+overflowOffset)
				id += info.OverflowCount
			}
		}
		assert.Equal(t, "there are many places", len(places) > 10, true)
		for _, place := range places {
			for bit := range 32 {
				whole[place+bit/8] ^= 1 << (bit % 8)
				if checkPages(tx, bytes.NewReader(whole)) == nil {
					t.Errorf("bit %d at offset %d is not found", bit, place)
				}
				whole[place+bit/8] ^= 1 << (bit % 8)
			}
		}
		return nil
	}))
}

func TestAListOfFreePagesWithAWrongBitIsDamage(t *testing.T) {
	dir, whole := grown(t)
	// Each of the first two pages names a list, and the one with the later transaction counts.
	const listOffset, transactionOffset = 48, 64
	meta := whole
	if second := whole[os.Getpagesize():]; order.Uint64(second[transactionOffset:]) > order.Uint64(meta[transactionOffset:]) {
		meta = second
	}
	list := int(order.Uint64(meta[listOffset:])) * os.Getpagesize()
	for _, place := range []int{list + overflowOffset + 3, list + headerSize + 3} {
		damaged := slices.Clone(whole)
		damaged[place] ^= 0x80
		assert.Must(t, os.WriteFile(filepath.Join(dir, File), damaged, 0o600))
		_, err := Open(dir, quickDisk)
		assert.WantError(t, "opening", err, ErrDamaged)
	}
}

func FuzzPage(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x01\x00\x00\x00\x00\x00" +
		"\x01\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00" + string(make([]byte, bucketSize))))
	f.Fuzz(func(t *testing.T, page []byte) {
		const pageSize = 64
		w := pageWalk{file: bytes.NewReader(page), pageSize: pageSize, isUsed: make([]bool, len(page)/pageSize)}
		if w.visitElements(page) == nil && len(page) < headerSize {
			t.Error("a page without a header is accepted")
		}
	})
}
