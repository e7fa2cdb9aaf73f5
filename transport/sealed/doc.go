// Package sealed encrypts and authenticates datagrams, in a [Box], and streams, in [Streams], with a
// [Key] that all members of a cluster share. It has no socket, clock or randomness of its own, so a
// simulation runs the same code as a node.
//
// # Datagrams
//
// A sealed datagram is 50 bytes longer than its payload, or 58 with a cookie:
//
//	0       1       2         6        10        18        26             34
//	+-------+-------+---------+--------+---------+---------+--------------+- - - - -+------------+- - -+
//	| 0x36  | flags | cluster | key id | session | counter | introduction | cookie  | ciphertext | tag |
//	+-------+-------+---------+--------+---------+---------+--------------+- - - - -+------------+- - -+
//	                                                                        8, if the               16
//	                                                                        flags say so
//
// Numbers are big endian.
//
//   - flags: the lower half is the channel, a number of the caller. The highest bit means that there is
//     a cookie.
//   - cluster, key id: the first 4 bytes of the SHA-256 of the name and of the key.
//   - session: a random number of the sending process.
//   - counter: the number of the packet. It begins at a random multiple of 2^32.
//   - ciphertext, tag: AES-256-GCM under a key of the session. That key is HKDF-SHA-256 of the shared
//     key, with the session as salt and "selkie 1 datagrams of " and the name of the cluster as info.
//     The nonce is 4 zeros and the counter. Everything before the ciphertext is authenticated, with
//     zeros in the place of the introduction.
//   - introduction: a SipHash-2-4 that shows in some tens of nanoseconds that the sender has the key and
//     means this receiver. It covers the bytes from the cluster to the counter, the cookie, the tag, the
//     number of the receiver's address ([Numbered], or zeros for any process at the address), and the
//     first two bytes. Its key is HKDF of the shared key with the info "selkie 1 introduction".
//
// # Replays
//
// The receiver keeps a window of counters for each session, and accepts each counter once.
//
// A packet of an unknown session may be a recording. If it has the generation of the receiver, it was
// sent after the receiver started, so it is accepted. Otherwise the receiver drops it and answers with a
// challenge of 42 bytes. It has a cookie that only a process at the source of the packet can read. The
// sender repeats its packet with the cookie. Cookies are valid for 30 to 60 seconds.
//
// Packets of a known session from before its first accepted packet need a cookie, too.
//
// The receiver forgets a session after 12 hours of silence, or earlier if it has too many. It keeps the
// forgotten sessions in a Bloom filter of a fixed size, and challenges every packet that may be of one of
// them. The sender repeats no packet that is older than ten minutes.
//
// # Sender and receiver
//
// [Config.Parties] reads the sender and the receiver from the decrypted payload, so they are
// authenticated. A session belongs to one address. A packet for an earlier generation of the receiver is
// accepted in a known session, because the protocol answers it.
//
// # Limits of the protection
//
// Everybody with the key is trusted, and can pretend to be any member. There is no forward secrecy:
// with the key, recordings can be read later. Addresses, times and sizes are visible. An attacker on the
// path can delay packets.
//
// A process must not continue twice from one state, such as a snapshot of a virtual machine's memory.
// Both copies would use the same nonces, which breaks AES-GCM.
package sealed
