// Package frame adds a checksum and the name of the cluster to a datagram.
//
//	0          1                5                        n-4          n
//	+----------+----------------+------------------------+------------+
//	| 0x40 + c | cluster        | payload                | checksum   |
//	+----------+----------------+------------------------+------------+
//	  version,   first 4 bytes    as many bytes as the     CRC32C of
//	  channel    of SHA-256 of    datagram has left        everything
//	             its name                                  before it,
//	                                                       big endian
//
// This protects against accidents: flipped bits, truncated datagrams, and addresses that another cluster
// used before. It does not protect against attackers, who can make valid frames.
package frame

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
)

// Version is the upper five bits of the first byte of every frame. The others are the channel, a
// number of the caller.
const Version = 0x40

// MaxChannel is the highest channel.
const MaxChannel = 0x07

// Overhead is how many bytes a frame is longer than its payload.
const Overhead = prefix + 4

// prefix is the size of the header.
const prefix = 1 + len(Cluster{})

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Cluster is the hash of the name of a cluster.
type Cluster [4]byte

// ClusterOf returns the hash of a name, which may be empty.
func ClusterOf(name string) Cluster {
	sum := sha256.Sum256([]byte(name))
	return Cluster(sum[:])
}

// A Fault is the reason why a frame was refused.
type Fault uint8

// The reasons, in the order in which they are checked.
const (
	FaultShort    Fault = iota // less than a frame without a payload
	FaultVersion               // the upper five bits of the first byte are not Version
	FaultCluster               // meant for another cluster
	FaultChecksum              // changed on its way
	numFaults
)

// NumFaults is the number of reasons.
const NumFaults = int(numFaults)

var faultNames = [NumFaults]string{"short", "frame", "cluster", "checksum"}

// String returns the reason in lower case, as metrics name it.
func (f Fault) String() string {
	if f < numFaults {
		return faultNames[f]
	}
	return "unknown"
}

// Error makes a Fault an error.
func (f Fault) Error() string { return "frame: refused: " + f.String() }

// Append appends the frame of a payload to b. The payload must not overlap the free capacity of b.
// Append panics if the channel is above [MaxChannel].
func Append(b []byte, cluster Cluster, channel uint8, payload []byte) []byte {
	if channel > MaxChannel {
		panic("frame: there is no such channel")
	}
	start := len(b)
	b = append(b, Version|channel)
	b = append(b, cluster[:]...)
	b = append(b, payload...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// ReadCluster returns the cluster of a frame, and checks nothing else. The error is [FaultShort] or
// [FaultVersion].
func ReadCluster(data []byte) (Cluster, error) {
	if len(data) < Overhead {
		return Cluster{}, FaultShort
	}
	if data[0]&^MaxChannel != Version {
		return Cluster{}, FaultVersion
	}
	return Cluster(data[1:prefix]), nil
}

// Open returns the payload of a frame, which is part of data, and its channel. The error is a [Fault].
// Damage to the cluster counts as another cluster.
func Open(data []byte, cluster Cluster) (payload []byte, channel uint8, err error) {
	if got, err := ReadCluster(data); err != nil {
		return nil, 0, err
	} else if got != cluster {
		return nil, 0, FaultCluster
	}
	body, sum := data[:len(data)-4], data[len(data)-4:]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(sum) {
		return nil, 0, FaultChecksum
	}
	return body[prefix:], data[0] & MaxChannel, nil
}
