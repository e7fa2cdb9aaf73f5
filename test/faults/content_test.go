package faults

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"sync"
)

const (
	plainMap  = "plain"
	mergedMap = "merged"
)

// payload returns at least size bytes that begin with a number.
func payload(number, size int) []byte {
	b := append(strconv.AppendInt(nil, int64(number), 10), ':')
	return append(b, bytes.Repeat([]byte{byte('a' + number%26)}, max(0, size-len(b)))...)
}

// numberOf returns the number of a payload, or -1 if it is damaged.
func numberOf(b []byte) int {
	digits, rest, _ := bytes.Cut(b, []byte(":"))
	number, err := strconv.Atoi(string(digits))
	if err != nil || bytes.Count(rest, []byte{byte('a' + number%26)}) != len(rest) {
		return -1
	}
	return number
}

// elements returns the payloads in a value. Only a merged one has several.
func elements(value []byte) [][]byte {
	if len(value) == 0 {
		return nil
	}
	return bytes.Split(value, []byte(" "))
}

func numbersOf(value []byte) (numbers []int) {
	for _, e := range elements(value) {
		numbers = append(numbers, numberOf(e))
	}
	return numbers
}

func union(a, b []byte) []byte {
	all := append(elements(a), elements(b)...)
	slices.SortFunc(all, bytes.Compare)
	return bytes.Join(slices.CompactFunc(all, bytes.Equal), []byte(" "))
}

type key struct{ mapName, name string }

func (k key) String() string { return k.mapName + "/" + k.name }

// A content is a copy of the maps.
type content map[key][]byte

func contentOf(p *process) content {
	c := content{}
	for _, mapName := range []string{plainMap, mergedMap} {
		for name, value := range p.Map(mapName).All() {
			c[key{mapName, name}] = value
		}
	}
	return c
}

func (c content) room() (total int) {
	for k, value := range c {
		total += 64 + len(k.mapName) + len(k.name) + len(value)
	}
	return total
}

func (c content) compare(other content, both string) *violation {
	for _, side := range []content{c, other} {
		for k := range side {
			if !bytes.Equal(c[k], other[k]) {
				return violated(k.String(), "%s differ: writes %v and %v", both, numbersOf(c[k]), numbersOf(other[k]))
			}
		}
	}
	return nil
}

// A watcher adds up the events of a process's maps.
type watcher struct {
	mu      sync.Mutex
	content content
	events  int
}

func (w *watcher) start(ctx context.Context, p *process, h *history) {
	w.content = content{}
	for _, mapName := range []string{plainMap, mergedMap} {
		go func() {
			for e := range p.Map(mapName).Watch(ctx) {
				if k := (key{mapName, e.Key}); !w.apply(k, e.Value) {
					h.fail(k.String(), "%v has an event without a change: writes %v", p, numbersOf(e.Value))
				}
			}
		}()
	}
}

func (w *watcher) apply(k key, value []byte) (isChange bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isChange = !bytes.Equal(w.content[k], value)
	w.content[k] = value
	w.events++
	return isChange
}

func (w *watcher) compare(want content, p *process) *violation {
	w.mu.Lock()
	defer w.mu.Unlock()
	return want.compare(w.content, "the maps and the events of "+p.name)
}

// withoutEvents checks that the members which run now have no event of a map during f.
func (c *cluster) withoutEvents(f func()) {
	running := c.running()
	count := func() (total int) {
		for _, p := range running {
			p.watcher.mu.Lock()
			total += p.watcher.events
			p.watcher.mu.Unlock()
		}
		return total
	}
	before := count()
	f()
	if events := count() - before; events > 0 {
		c.fail("", "%d events without a write", events)
	}
}
