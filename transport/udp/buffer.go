package udp

// minBuffer is the smallest size worth asking for. The default size of a buffer is not much
// smaller.
const minBuffer = 64 << 10

// growBuffer asks for a socket buffer of a size, and halves that until the system agrees. Linux
// lowers a size that exceeds its limit, but FreeBSD refuses it. If all sizes are refused, the
// default stays.
func growBuffer(size int, set func(size int) error) {
	for size >= minBuffer && set(size) != nil {
		size /= 2
	}
}
