package mlwire

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
)

// An Algorithm is a kind of compression, by its number on the wire.
type Algorithm int

// The algorithms. Only Grafana's fork of memberlist reads Snappy.
const (
	LZW    Algorithm = 0
	Snappy Algorithm = 1
)

// String returns "lzw", "snappy" or "unknown".
func (a Algorithm) String() string {
	switch a {
	case LZW:
		return "lzw"
	case Snappy:
		return "snappy"
	}
	return "unknown"
}

// A BlockCodec has the functions of a library for Snappy's block format, which the standard library
// lacks. They are called concurrently, with a nil dst. Decode gets only blocks whose declared
// length was checked.
type BlockCodec struct {
	Encode func(dst, src []byte) []byte
	Decode func(dst, src []byte) ([]byte, error)
}

// deflate returns a compressed message with some content, or the content itself.
func (l *Layers) deflate(content []byte, onlySmaller bool) []byte {
	var message []byte
	var err error
	switch {
	case len(content) > maxInflated:
		err = ErrTooBig
	case l.Algorithm == LZW:
		message = compress(content)
	case l.Algorithm == Snappy && l.Snappy != nil:
		message = compressedMessage(Snappy, l.Snappy.Encode(nil, content))
	default:
		err = unsupported(l.Algorithm)
	}
	skipped := err == nil && onlySmaller && len(message) >= len(content)
	if l.Observer != nil {
		l.Observer.Compressed(l.Algorithm, skipped, err)
	}
	if skipped || err != nil {
		return content
	}
	return message
}

func compressedMessage(a Algorithm, data []byte) []byte {
	return appendMap([]byte{compressed}, []field{{"Algo", new(int(a))}, {"Buf", &data}})
}

func unsupported(a Algorithm) error {
	return fmt.Errorf("%w: unknown compression %d", ErrMalformed, int(a))
}

// inflate reads the map of a compressed message, and returns its content of at most some bytes.
func (l *Layers) inflate(r *reader, most int) (content []byte) {
	var number int
	var data []byte
	if r.fields([]field{{"Algo", &number}, {"Buf", &data}}); r.err != nil {
		return nil
	}
	switch a := Algorithm(number); {
	case a == LZW:
		content, r.err = inflateLZW(data, most)
	case a == Snappy && l.Snappy != nil:
		content, r.err = l.Snappy.inflate(data, most)
	default:
		r.err = unsupported(a)
	}
	if l.Observer != nil {
		l.Observer.Decompressed(Algorithm(number), r.err)
	}
	return content
}

// snappyRatio bounds how many bytes a byte of a block stands for: at best three make 64.
const snappyRatio = 22

func (c *BlockCodec) inflate(block []byte, most int) ([]byte, error) {
	switch declared, n := binary.Uvarint(block); {
	case n <= 0 || declared > snappyRatio*uint64(len(block)):
		return nil, fmt.Errorf("%w: a Snappy block cannot have its declared length", ErrMalformed)
	case declared > uint64(most):
		return nil, ErrTooBig
	}
	content, err := c.Decode(nil, block)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return content, nil
}

// The tables of LZW take 64 KiB to write and 20 KiB to read, so they are used again.
var (
	deflaters = sync.Pool{New: func() any { return new(lzw.Writer) }}
	inflaters = sync.Pool{New: func() any { return new(lzw.Reader) }}
)

// A sink is a buffer that package lzw does not wrap in another one.
type sink struct{ bytes.Buffer }

func (*sink) Flush() error { return nil }

// compress returns a message that is compressed with LZW.
func compress(data []byte) []byte {
	var out sink
	out.Grow(len(data))
	w := deflaters.Get().(*lzw.Writer)
	defer deflaters.Put(w)
	w.Reset(&out, lzw.LSB, 8)
	_, _ = w.Write(data) // a buffer takes everything
	w.Close()
	return compressedMessage(LZW, out.Bytes())
}

// inflateLZW also returns what it has read before an error, which counts towards the limit of a
// datagram.
func inflateLZW(data []byte, most int) ([]byte, error) {
	z := inflaters.Get().(*lzw.Reader)
	defer inflaters.Put(z)
	z.Reset(bytes.NewReader(data), lzw.LSB, 8)
	out := bytes.NewBuffer(make([]byte, 0, min(3*len(data), most)+bytes.MinRead))
	switch _, err := out.ReadFrom(io.LimitReader(z, int64(most)+1)); {
	case err != nil:
		return out.Bytes(), fmt.Errorf("%w: %w", ErrMalformed, err)
	case out.Len() > most:
		return out.Bytes(), ErrTooBig
	}
	return out.Bytes(), nil
}
