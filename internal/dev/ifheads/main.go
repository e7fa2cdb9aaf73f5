// Ifheads prints each if or switch statement of some Go files whose head hides an effect, as in
//
//	if c.advance(); c.isDone() {
//
// A head may declare variables, and it may assign the variable err if its condition compares that with nil. Any other
// statement belongs on a line of its own. Findings do not change the exit code: the script .ci/lint runs this program,
// and fails for the findings in new lines.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
)

func main() {
	for _, path := range os.Args[1:] {
		err := report(os.Stdout, path, nil)
		if err != nil {
			fmt.Fprintln(os.Stderr, "ifheads:", err)
			os.Exit(1)
		}
	}
}

// report writes the findings in one file. It reads the file unless its source is given.
func report(w io.Writer, path string, source io.Reader) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for node := range ast.Preorder(file) {
		if effect := hiddenEffect(node); effect != nil {
			fmt.Fprintf(w, "%v: give this effect a line of its own (ifheads)\n", files.Position(effect.Pos()))
		}
	}
	return nil
}

// hiddenEffect returns the statement in the head of an if or a switch that does not belong there, or nil.
func hiddenEffect(node ast.Node) ast.Stmt {
	var head ast.Stmt
	var condition ast.Expr
	switch node := node.(type) {
	case *ast.IfStmt:
		head, condition = node.Init, node.Cond
	case *ast.SwitchStmt:
		head = node.Init
	case *ast.TypeSwitchStmt:
		head = node.Init
	}
	assignment, ok := head.(*ast.AssignStmt)
	if ok && (assignment.Tok == token.DEFINE || checksError(assignment, condition)) {
		return nil
	}
	return head
}

// checksError reports whether the last variable of an assignment is err, and a condition is err != nil or err == nil.
func checksError(assignment *ast.AssignStmt, condition ast.Expr) bool {
	comparison, ok := condition.(*ast.BinaryExpr)
	return ok && isName(assignment.Lhs[len(assignment.Lhs)-1], "err") && isName(comparison.X, "err") && isName(comparison.Y, "nil")
}

func isName(e ast.Expr, name string) bool {
	identifier, ok := e.(*ast.Ident)
	return ok && identifier.Name == name
}
