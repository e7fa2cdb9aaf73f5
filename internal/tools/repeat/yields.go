package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

var (
	// yieldingFile matches the files of the node and of the module leader.
	yieldingFile = regexp.MustCompile(`^((internal/node|internal/replica|leader|transport/tcp)/.*|[^/]*)\.go$`)
	// meeting matches a statement whose first line starts a goroutine, or uses a channel, a lock or
	// an atomic value.
	meeting = regexp.MustCompile(`^(go |select |.*(<-|\bclose\(|\.(R?Lock|R?Unlock|Load|Store|Swap|CompareAndSwap|Go)\())`)
)

// getsYields reports whether yields are inserted into a file. Its name is relative to the top of
// the tree.
func getsYields(name string) bool {
	return yieldingFile.MatchString(name) && !strings.HasSuffix(name, "_test.go")
}

// withYields inserts a call of runtime.MaybeYield before each statement at which goroutines may
// meet, and before the statement that follows it. It adds no lines.
func withYields(name, source string) (string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	offsets := yieldOffsets(file, source)
	if len(offsets) == 0 {
		return source, nil
	}
	var out strings.Builder
	done := int(file.Name.End() - file.FileStart)
	out.WriteString(source[:done] + `; import _runtime "runtime"`)
	for _, offset := range offsets {
		out.WriteString(source[done:offset] + "_runtime.MaybeYield(); ")
		done = offset
	}
	return out.String() + source[done:], nil
}

// yieldOffsets returns where in a file the yields belong, in ascending order.
func yieldOffsets(file *ast.File, source string) (offsets []int) {
	for node := range ast.Preorder(file) {
		statements, followsMeeting := statementsOf(node)
		for _, s := range statements {
			switch s.(type) {
			case *ast.CaseClause, *ast.CommClause:
				continue // No statement may stand before a case.
			}
			start, end := int(s.Pos()-file.FileStart), int(s.End()-file.FileStart)
			isMeeting := meeting.MatchString(source[start:end])
			if isMeeting || followsMeeting {
				offsets = append(offsets, start)
			}
			followsMeeting = isMeeting
		}
	}
	slices.Sort(offsets)
	return offsets
}

// statementsOf returns the statements of a block or a case, and whether they follow an operation on
// a channel.
func statementsOf(node ast.Node) (statements []ast.Stmt, followMeeting bool) {
	switch node := node.(type) {
	case *ast.BlockStmt:
		return node.List, false
	case *ast.CaseClause:
		return node.Body, false
	case *ast.CommClause:
		return node.Body, true
	}
	return nil, false
}
