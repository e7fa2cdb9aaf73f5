package delivery

import (
	"slices"
	"sort"
)

// seen remembers which numbers of a caller were accepted (rule Q2). A caller counts upwards, so a
// few spans cover any number of calls. The zero value has none.
type seen struct {
	// All other numbers are offsets from base, so that none wraps around.
	base  uint64
	floor uint64 // It is no longer known which offsets up to this one were accepted.
	spans []span // The spans are sorted, and do not touch.
}

type span struct{ first, last uint64 }

const (
	// reach is how far apart two successive numbers of one process can be. A process starts at
	// random, so a number beyond it comes from another one.
	reach = 1 << 32
	// The lines share maxSpans, and each may have leastSpans.
	maxSpans, leastSpans = 1 << 16, 1 << 10
)

// A memory says what is known of a number.
type memory uint8

const (
	neverAccepted memory = iota
	accepted
	forgotten
)

// isNear reports whether a number can be of the same process as the remembered ones.
func (s *seen) isNear(number uint64) bool {
	return len(s.spans) > 0 && number-s.base < s.spans[len(s.spans)-1].last+reach
}

// search returns the index of the first span that ends at an offset or after it.
func (s *seen) search(offset uint64) int {
	if offset > s.spans[len(s.spans)-1].last {
		return len(s.spans)
	}
	return sort.Search(len(s.spans), func(i int) bool { return s.spans[i].last >= offset })
}

func (s *seen) recall(number uint64) memory {
	if !s.isNear(number) {
		return neverAccepted
	}
	offset := number - s.base
	if offset <= s.floor {
		return forgotten
	}
	if i := s.search(offset); i < len(s.spans) && s.spans[i].first <= offset {
		return accepted
	}
	return neverAccepted
}

// add remembers a number that was never accepted, and forgets the oldest spans beyond most.
func (s *seen) add(number uint64, most int) {
	if !s.isNear(number) {
		*s = seen{base: number - reach, spans: []span{{reach, reach}}}
		return
	}
	offset := number - s.base
	i := s.search(offset)
	followsPrevious := i > 0 && s.spans[i-1].last+1 == offset
	precedesNext := i < len(s.spans) && s.spans[i].first-1 == offset
	switch {
	case followsPrevious && precedesNext:
		s.spans[i-1].last = s.spans[i].last
		s.spans = slices.Delete(s.spans, i, i+1)
	case followsPrevious:
		s.spans[i-1].last = offset
	case precedesNext:
		s.spans[i].first = offset
	default:
		s.spans = slices.Insert(s.spans, i, span{offset, offset})
	}
	if excess := len(s.spans) - most; excess > 0 {
		s.forget(excess)
	}
}

// forget forgets some of the oldest spans.
func (s *seen) forget(count int) {
	s.floor = s.spans[count-1].last
	s.spans = s.spans[count:]
}
