package journal

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"regexp"
	"slices"

	"github.com/selkie-go/selkie/internal/durable"
)

// A file consists of a version line followed by frames. The first frame holds the cluster name, and
// each later frame a record:
//
//	length u32 | checksum of the record u32 | checksum of these and the frame's offset u32 | record
//
// The offset keeps a reader that searches for the next frame after damage from mistaking a record's
// content for a frame.
const (
	header    = "selkie maps 1\n"
	frameHead = 12
)

var (
	anyHeader  = regexp.MustCompile(`^selkie maps [0-9]+\n`)
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func headSum(head []byte, offset int64) uint32 {
	return crc32.Update(uint32(offset), castagnoli, head[:8])
}

// appendFrame appends a framed record to b. offset is the position of the start of b in the file.
func appendFrame(b []byte, offset int64, record []byte) []byte {
	at := len(b)
	b = binary.BigEndian.AppendUint32(b, uint32(len(record)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(record, castagnoli))
	return append(binary.BigEndian.AppendUint32(b, headSum(b[at:], offset+int64(at))), record...)
}

// A content is what is known of a file after it has been read.
type content struct {
	label     []byte // label is nil if the first frame is damaged.
	size      int64  // size counts the bytes up to the end of the last frame.
	isDamaged bool   // The file has damage that a crash during a write does not explain.
}

// readBuffer is how many bytes are read at once.
const readBuffer = 32 << 10

// parse reads a file of size bytes as a stream, so it needs memory for only one record. It passes
// each record to load, which must not keep it. It stops after the first frame if that has another
// label.
func parse(file io.ReaderAt, size int64, label string, load func(record []byte)) (c content, err error) {
	written, err := sizeWithoutZeros(file, size) // A crash may leave zeros in place of the last write.
	if err != nil {
		return c, err
	}
	in := bufio.NewReaderSize(io.NewSectionReader(file, 0, size), readBuffer)
	hasHeader, err := readHeader(in)
	if err != nil {
		return c, err
	}
	var record []byte
	for at := int64(len(header)); at < written && size-at >= frameHead; {
		head, err := in.Peek(frameHead)
		if err != nil {
			return c, err
		}
		if binary.BigEndian.Uint32(head[8:]) != headSum(head, at) {
			c.isDamaged = true
			at++
			_, _ = in.Discard(1) // Discard cannot fail here or below, because Peek has buffered the bytes.
			continue
		}
		length, sum := int64(binary.BigEndian.Uint32(head)), binary.BigEndian.Uint32(head[4:])
		if length > min(size-at-frameHead, math.MaxInt32) {
			break
		}
		_, _ = in.Discard(frameHead)
		record = slices.Grow(record[:0], int(length))[:length]
		_, err = io.ReadFull(in, record)
		switch {
		case err != nil:
			return c, err
		case sum != crc32.Checksum(record, castagnoli):
			c.isDamaged = true
		case at > int64(len(header)):
			load(record)
		default:
			c.label = append([]byte{}, record...)
			if string(c.label) != label {
				return c, nil
			}
		}
		at += frameHead + length
		c.size = at
	}
	c.isDamaged = c.isDamaged || c.label == nil || !hasHeader
	return c, nil
}

// readHeader skips the line with the version, and reports whether it is intact. Another version is
// an error.
func readHeader(in *bufio.Reader) (isIntact bool, err error) {
	start, err := in.Peek(readBuffer)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	found := anyHeader.Find(start)
	if found != nil && string(found) != header {
		return false, fmt.Errorf("%w: found %.40q, expected %q", durable.ErrVersion, found[:len(found)-1], header[:len(header)-1])
	}
	_, err = in.Discard(min(len(header), len(start)))
	return found != nil, err
}

// sizeWithoutZeros returns the size of a file up to its last byte that is not zero.
func sizeWithoutZeros(file io.ReaderAt, size int64) (int64, error) {
	buffer := make([]byte, 4<<10)
	for size > 0 {
		block := buffer[:min(int64(len(buffer)), size)]
		size -= int64(len(block))
		n, err := file.ReadAt(block, size)
		if n < len(block) {
			return 0, err
		}
		if used := len(bytes.TrimRight(block, "\x00")); used > 0 {
			return size + int64(used), nil
		}
	}
	return 0, nil
}
