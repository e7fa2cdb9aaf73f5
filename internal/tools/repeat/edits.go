package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// An edit replaces a text that occurs once in a file of the standard library. In the replacement,
// $0 stands for that text. An edit adds no lines, so stack traces keep their line numbers.
type edit struct{ file, old, new string }

// pinnedVersion is the toolchain that builds the tests, whichever Go runs this command.
const pinnedVersion = "go1.27.5"

// edits are written for the standard library of pinnedVersion.
var edits = []edit{
	// All random numbers come from the seed.
	{"runtime/proc.go", "func main() {", "$0 repeatInit()"},
	{"runtime/synctest.go", "bubble.now = synctestBaseTime", "$0; repeatState = repeatSeed + bubble.id<<40"},
	{"runtime/rand.go", "globalRand.state.Init(*seed)", "*seed = [32]byte{1}; $0"},
	{"runtime/rand.go", "func rand() uint64 {", "$0 if repeatState != 0 { return repeatRand() }"},
	// A new thread draws none of them.
	{"runtime/rand.go", "mp.cheaprand = uint32(rand())", "mp.cheaprand = uint32(seed[0])"},
	{"runtime/rand.go", "mp.cheaprand64 = rand()", "mp.cheaprand64 = seed[1]"},
	// Cryptographic random numbers come from the seed too.
	{"crypto/internal/sysrand/rand.go", `"os"`, `$0; "math/rand/v2"`},
	{"crypto/internal/sysrand/rand.go", "func Read(b []byte) {", "$0 if true { for i := range b { b[i] = byte(rand.Uint64()) }; return }"},
	// So do the order of select, that of simultaneous timers, and whether a goroutine that wakes
	// runs first or last.
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"},
	{"runtime/proc.go", "if randomizeScheduler && next && randn(2) == 0 {", "if gp.bubble == nil || next && randn(2) == 0 {"},
	// Real time decides nothing: goroutines are not preempted, the global queue is not polled, and
	// no mutex starves.
	{"runtime/proc.go", "func retake(now int64) uint32 {", "$0 if true { return 0 }"},
	{"runtime/proc.go", "if pp.schedtick%61 == 0 && !sched.runq.empty() {", "if false {"},
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "$0 if true { return 1 }"},
	// The order of a map does not depend on addresses. This matters because a context keeps its
	// children in a map.
	{"internal/runtime/maps/runtime_alg.go", "// Install AES hash algorithms", "if true { return } $0"},
	{
		"internal/runtime/maps/runtime_hash64.go",
		"func memHashFallback(p unsafe.Pointer, seed, s uintptr) uintptr {",
		"$0 var key [16]uintptr; p = repeatKey(p, s, &key)",
	},
	{
		"internal/runtime/maps/runtime_hash64.go",
		"func memHash64Fallback(k uint64, seed uintptr) uintptr {",
		"$0 var key [16]uintptr; k = *(*uint64)(repeatKey(unsafe.Pointer(&k), 8, &key))",
	},
	// TLS chooses the same cipher on every processor.
	{"crypto/tls/cipher_suites.go", "hasAESGCMHardwareSupport = hasGCMAsmAMD64", "$0 || true"},
	// This edit only saves time. Without garbage collection all memory is fresh, and huge pages
	// need far fewer faults.
	{"runtime/mem_linux.go", "if debug.disablethp != 0 {", "sysHugePageOS(v, n); $0"},
}

// runtimeAddition is a new file of package runtime, with the functions that the edits and the
// yields call.
//
//go:embed runtime.go.txt
var runtimeAddition string

// mapsAddition is a new file of package internal/runtime/maps, which hashes the keys of maps. It
// declares the function of runtimeAddition that the edits of that package call.
//
//go:embed maps.go.txt
var mapsAddition string

var errOtherRelease = errors.New("this release of Go needs other edits in internal/tools/repeat/edits.go")

// applyEdits returns the edited files by their names in src, which is the source of the standard
// library. If edits do not fit, the error wraps errOtherRelease and lists them all.
func applyEdits(src fs.FS, edits []edit) (map[string]string, error) {
	files := make(map[string]string)
	var misfits []string
	for _, e := range edits {
		text, isEdited := files[e.file]
		if !isEdited {
			original, err := fs.ReadFile(src, e.file)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			text = string(original)
		}
		if count := strings.Count(text, e.old); count != 1 {
			misfits = append(misfits, fmt.Sprintf("%s should contain %q once, but contains it %d times", e.file, e.old, count))
		}
		files[e.file] = strings.Replace(text, e.old, strings.ReplaceAll(e.new, "$0", e.old), 1)
	}
	if len(misfits) > 0 {
		return nil, fmt.Errorf("%w:\n%s", errOtherRelease, strings.Join(misfits, "\n"))
	}
	return files, nil
}
