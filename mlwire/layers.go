package mlwire

import (
	"bytes"
	"compress/lzw"
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"io"
	"slices"
	"sync"
)

// Layers says what messages are wrapped in. The zero value wraps them in nothing. Its methods are safe
// for concurrent use.
type Layers struct {
	Label        string // of the cluster; at most [MaxLabel] bytes
	LabelRemoved bool   // something in front of us checks and removes labels

	Keys        []cipher.AEAD // from [NewKey]; the first encrypts, all are tried to decrypt
	AcceptPlain bool          // although there are keys
	SendPlain   bool          // although there are keys
	Padded      bool          // encrypt as protocol version 1 does

	Checksum bool // of datagrams; the receiver must understand protocol version 5
	Compress bool
}

// NewKey returns AES-GCM with a key of 16, 24 or 32 bytes. It draws its own nonces.
func NewKey(secret []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// AppendLabel appends the header of a label of at most [MaxLabel] bytes, or nothing if it is empty.
func AppendLabel(b []byte, label string) []byte {
	if label == "" {
		return b
	}
	return append(append(b, labelled, byte(len(label))), label...)
}

// CutLabel returns the label of a datagram, if it has one, and the rest.
func CutLabel(data []byte) (label string, rest []byte, err error) {
	r := reader{rest: data}
	if len(data) > 0 {
		label = r.label()
	}
	return label, r.rest, r.err
}

// ReadLabel returns the label of a stream, if it has one, and what was read behind it.
func ReadLabel(stream io.Reader) (label string, ahead []byte, err error) {
	r := reader{more: stream}
	if r.peek(1); r.err == io.EOF { //nolint:errorlint // Read does not wrap it
		return "", nil, nil
	}
	label = r.label()
	return label, r.rest, r.err
}

// cut takes the next byte if it is that of a layer.
func (r *reader) cut(layer byte) bool {
	if b := r.peek(1); len(b) == 0 || b[0] != layer {
		return false
	}
	r.take(1)
	return true
}

func (r *reader) label() string {
	if !r.cut(labelled) {
		return ""
	}
	label := r.take(r.fixed(1))
	if len(label) == 0 {
		r.fail(fmt.Errorf("%w: it is empty", ErrLabel))
	}
	return string(label)
}

func (l *Layers) readLabel(r *reader) {
	want := l.Label
	if l.LabelRemoved {
		want = ""
	}
	if got := r.label(); got != want {
		r.fail(fmt.Errorf("%w: %q", ErrLabel, got))
	}
}

func (l *Layers) encrypts() bool { return len(l.Keys) > 0 && !l.SendPlain }

// sealOverhead are the bytes of version, nonce and tag.
const sealOverhead = 1 + 12 + 16

// padding returns how many bytes are added to a plaintext.
func (l *Layers) padding(size int) int {
	if !l.Padded {
		return 0
	}
	return aes.BlockSize - size%aes.BlockSize
}

func (l *Layers) encrypt(b, plain, additional []byte) []byte {
	version := byte(1)
	if n := l.padding(len(plain)); n > 0 {
		version, plain = 0, slices.Concat(plain, bytes.Repeat([]byte{byte(n)}, n))
	}
	return l.Keys[0].Seal(append(b, version), nil, plain, additional)
}

func (l *Layers) decrypt(data, additional []byte) ([]byte, error) {
	if len(data) <= sealOverhead || data[0] > 1 {
		return nil, ErrKey
	}
	for _, key := range l.Keys {
		plain, err := key.Open(nil, nil, data[1:], additional)
		if err != nil {
			continue
		}
		if data[0] == 0 {
			plain = plain[:max(0, len(plain)-int(plain[len(plain)-1]))]
		}
		return plain, nil
	}
	return nil, ErrKey
}

// The tables of LZW take 64 KiB to write and 20 KiB to read, so they are used again.
var (
	deflaters = sync.Pool{New: func() any { return new(lzw.Writer) }}
	inflaters = sync.Pool{New: func() any { return new(lzw.Reader) }}
)

// A sink is a buffer that package lzw does not wrap in another one.
type sink struct{ bytes.Buffer }

func (*sink) Flush() error { return nil }

func compress(data []byte) []byte {
	var out sink
	out.Grow(len(data))
	w := deflaters.Get().(*lzw.Writer)
	defer deflaters.Put(w)
	w.Reset(&out, lzw.LSB, 8)
	_, _ = w.Write(data) // a buffer takes everything
	w.Close()
	return appendMap([]byte{compressed}, []field{{"Algo", new(0)}, {"Buf", new(out.Bytes())}})
}

// inflate reads the map of a compressed message, and returns its content of at most some bytes.
func (r *reader) inflate(most int) []byte {
	var algorithm int
	var data []byte
	if r.fields([]field{{"Algo", &algorithm}, {"Buf", &data}}); algorithm != 0 {
		r.fail(fmt.Errorf("%w: unknown compression %d", ErrMalformed, algorithm))
	}
	if r.err != nil {
		return nil
	}
	z := inflaters.Get().(*lzw.Reader)
	defer inflaters.Put(z)
	z.Reset(bytes.NewReader(data), lzw.LSB, 8)
	out := bytes.NewBuffer(make([]byte, 0, min(3*len(data), most)+bytes.MinRead))
	if _, err := out.ReadFrom(io.LimitReader(z, int64(most)+1)); err != nil {
		r.fail(fmt.Errorf("%w: %w", ErrMalformed, err))
	}
	if out.Len() > most {
		r.fail(ErrTooBig)
	}
	return out.Bytes()
}
