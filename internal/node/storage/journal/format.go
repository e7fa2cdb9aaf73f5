package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"regexp"

	"github.com/selkie-go/selkie/internal/durable"
)

// A file is a line with its version, and frames. The first frame has the label, each other one a record:
//
//	length u32 | checksum of the record u32 | checksum of these and the frame's offset u32 | record
//
// With the offset, a reader that looks for the next frame after some damage does not take the content of
// a record for one.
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

// appendFrame appends a record to bytes that begin at an offset of the file.
func appendFrame(b []byte, offset int64, record []byte) []byte {
	at := len(b)
	b = binary.BigEndian.AppendUint32(b, uint32(len(record)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(record, castagnoli))
	return append(binary.BigEndian.AppendUint32(b, headSum(b[at:], offset+int64(at))), record...)
}

// A content is what could be read of a file.
type content struct {
	label     []byte // nil if it is damaged
	records   [][]byte
	size      int64 // up to the end of the last frame
	isDamaged bool  // by something other than a crash during a write
}

func parse(file []byte) (c content, err error) {
	if found := anyHeader.Find(file); found != nil && string(found) != header {
		return c, fmt.Errorf("%w: found %.40q, expected %q", durable.ErrVersion, found[:len(found)-1], header[:len(header)-1])
	}
	written := len(bytes.TrimRight(file, "\x00")) // a crash may leave zeros in place of the last write
	for at := len(header); at < written && len(file)-at >= frameHead; {
		head, rest := file[at:at+frameHead], file[at+frameHead:]
		if binary.BigEndian.Uint32(head[8:]) != headSum(head, int64(at)) {
			c.isDamaged = true
			at++
			continue
		}
		length := binary.BigEndian.Uint32(head)
		if uint64(length) > uint64(len(rest)) {
			break
		}
		switch record := rest[:length]; {
		case binary.BigEndian.Uint32(head[4:]) != crc32.Checksum(record, castagnoli):
			c.isDamaged = true
		case at == len(header):
			c.label = record
		default:
			c.records = append(c.records, record)
		}
		at += frameHead + int(length)
		c.size = int64(at)
	}
	c.isDamaged = c.isDamaged || c.label == nil || !bytes.HasPrefix(file, []byte(header))
	return c, nil
}
