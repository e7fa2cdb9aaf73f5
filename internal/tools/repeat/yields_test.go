package main

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestYieldsSurroundTheStatementsAtWhichGoroutinesMeet(t *testing.T) {
	const marked = `package p@

func f() {
	a()
	^mu.Lock()
	^b()
	c()
	^go func() {
		^close(done)
	}()
	^select {
	case <-done:
		^d()
		e()
	}
	^switch {
	case x:
		g()
		^flag.Store(true)
	}
	h()
}
`
	got, err := withYields("p.go", strings.NewReplacer("@", "", "^", "").Replace(marked))
	assert.Must(t, err)
	assert.Equal(t, "source", got, strings.NewReplacer("@", `; import _runtime "runtime"`, "^", "_runtime.MaybeYield(); ").Replace(marked))
}

func TestFileWithoutYieldsGetsNoUnusedImport(t *testing.T) {
	const source = "package p\n\nfunc f() { g() }\n"
	got, err := withYields("p.go", source)
	assert.Must(t, err)
	assert.Equal(t, "source", got, source)
}

func TestSyntaxErrorNamesItsFile(t *testing.T) {
	_, err := withYields("broken.go", "package p\nfunc {")
	if err == nil || !strings.Contains(err.Error(), "broken.go:2") {
		t.Errorf("the error is %v", err)
	}
}

func TestOnlyTheConcurrentPartsOfTheProductGetYields(t *testing.T) {
	for name, want := range map[string]bool{
		"node.go": true, "internal/node/loop/env.go": true, "leader/internal/store/log.go": true,
		"node_test.go": false, "go.mod": false, "swim/core.go": false, "internal/simnet/conn.go": false,
	} {
		assert.Equal(t, name, getsYields(name), want)
	}
}
