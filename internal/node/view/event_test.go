package view

import (
	"testing"
)

func TestEventKindsHaveNames(t *testing.T) {
	seen := make(map[string]bool)
	for k := range numEventKinds {
		if name := k.String(); name == "" || seen[name] {
			t.Errorf("kind %d is called %q", uint8(k), name)
		}
		seen[k.String()] = true
	}
}
