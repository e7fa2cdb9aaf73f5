package udp

import (
	"errors"
	"testing"
)

func TestBufferIsHalvedUntilTheSystemGrantsIt(t *testing.T) {
	for limit, want := range map[int]int{readBuffer: readBuffer, 1_864_135: 1 << 20, minBuffer: minBuffer, minBuffer - 1: 0} {
		granted := 0
		growBuffer(readBuffer, func(size int) error {
			if size > limit {
				return errors.New("no buffer space available")
			}
			granted = size
			return nil
		})
		if granted != want {
			t.Errorf("with a limit of %d bytes the buffer has %d, want %d", limit, granted, want)
		}
	}
}
