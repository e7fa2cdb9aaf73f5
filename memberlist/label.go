package memberlist

import (
	"bytes"
	"fmt"
	"io"
	"net"

	"github.com/selkie-go/selkie/mlwire"
)

// LabelMaxSize is the largest size of a label, in bytes.
const LabelMaxSize = mlwire.MaxLabel

var errLongLabel = fmt.Errorf("label is too long: at most %d bytes", LabelMaxSize)

// AddLabelHeaderToPacket returns a datagram with a label in front, unless that is empty.
func AddLabelHeaderToPacket(buf []byte, label string) ([]byte, error) {
	if len(label) > LabelMaxSize {
		return nil, errLongLabel
	}
	return append(mlwire.AppendLabel(nil, label), buf...), nil
}

// AddLabelHeaderToStream writes a label, unless that is empty.
func AddLabelHeaderToStream(conn net.Conn, label string) error {
	header, err := AddLabelHeaderToPacket(nil, label)
	if len(header) > 0 {
		_, err = conn.Write(header)
	}
	return err
}

// RemoveLabelHeaderFromPacket returns a datagram without its label, and the label if there is one.
func RemoveLabelHeaderFromPacket(buf []byte) (newBuf []byte, label string, err error) {
	if label, newBuf, err = mlwire.CutLabel(buf); err != nil {
		return nil, "", err
	}
	return newBuf, label, nil
}

// RemoveLabelHeaderFromStream reads a label if there is one, and returns a connection with the rest. After
// an error the caller closes conn.
func RemoveLabelHeaderFromStream(conn net.Conn) (net.Conn, string, error) {
	label, ahead, err := mlwire.ReadLabel(conn)
	if err != nil {
		return nil, "", err
	}
	return &resumedConn{conn, io.MultiReader(bytes.NewReader(ahead), conn)}, label, nil
}

// A resumedConn is a connection of which some bytes were read ahead.
type resumedConn struct {
	net.Conn
	rest io.Reader
}

func (c *resumedConn) Read(b []byte) (int, error) { return c.rest.Read(b) }
