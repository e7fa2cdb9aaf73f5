package mutate

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Mutant is a small generated change of a function: one operand of a condition or one call less, or
// a comparison that is reversed or off by one.
type Mutant struct {
	Number int    // from 1 on; the value of [MutantVariable] that plants it
	File   string // from the top of the module, with its line
	Line   int
	// Name identifies the mutant as long as the changed code stays the same.
	Name string
}

// MutantVariable is the environment variable that chooses the mutant, in a program with the files of
// [Generate].
const MutantVariable = "SELKIE_MUTANT"

// ReachedVariable names a file. Such a program appends the number of each mutant that would change a value.
const ReachedVariable = "SELKIE_REACHED"

// choice replaces plant.go in such a program.
const choice = `package mutate

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
)

var (
	planted, _ = strconv.Atoi(os.Getenv("` + MutantVariable + `"))
	file, _    = os.OpenFile(os.Getenv("` + ReachedVariable + `"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	reached    [1 << 16]bool
)

func Plant(int) {}

func Planted(n int) bool {
	if !reached[n] {
		reach(n)
	}
	return planted == n
}

func reach(n int) {
	if reached[n] = true; file != nil {
		fmt.Fprintln(file, n)
	}
}

func Less[T cmp.Ordered](n int, a, b T) bool { return a < b || a == b && Planted(n) }

func AtMost[T cmp.Ordered](n int, a, b T) bool { return a < b || a == b && !Planted(n) }
`

// Generate makes all mutants of some files of the root module, whose directory is root. It writes the
// files that build all of them into one program to the directory dir, and returns the argument for "go
// build -overlay".
func Generate(root, dir string, names []string) (overlay string, all []Mutant, err error) {
	files := map[string]string{"internal/dev/mutate/plant.go": choice}
	for _, name := range names {
		source, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return "", nil, err
		}
		g := generator{file: name, source: string(source), all: all, seen: map[string]int{}}
		if files[name], err = g.generate(); err != nil {
			return "", nil, err
		}
		all = g.all
	}
	overlay, err = writeOverlay(root, dir, files)
	return overlay, all, err
}

// A generator makes the mutants of a file.
type generator struct {
	file, source string
	fset         *token.FileSet
	function     string
	all          []Mutant
	seen         map[string]int // how many mutants have a name
	edits        []edit
}

// An edit replaces source by text.
type edit struct {
	from, to int
	text     string
}

// generate returns the source with all mutants in it.
func (g *generator) generate() (string, error) {
	g.fset = token.NewFileSet()
	file, err := parser.ParseFile(g.fset, g.file, g.source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil && !strings.Contains(g.text(f), "violation(") { // else it is a check
			g.function = f.Name.Name
			ast.Inspect(f.Body, g.visit)
		}
	}
	if len(g.edits) == 0 {
		return g.source, nil
	}
	slices.SortStableFunc(g.edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var out strings.Builder
	done := 0
	for _, e := range g.edits {
		out.WriteString(g.source[done:e.from] + e.text)
		done = e.to
	}
	out.WriteString(g.source[done:])
	return packageClause.ReplaceAllString(out.String(), importMutate), nil
}

// visit makes the mutants of a node.
func (g *generator) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.BinaryExpr:
		g.binary(n)
	case *ast.BlockStmt:
		g.calls(n.List)
	case *ast.CaseClause:
		g.calls(n.Body)
	case *ast.CommClause:
		g.calls(n.Body)
	}
	return true
}

// binary makes the mutants of a condition or a comparison.
func (g *generator) binary(n *ast.BinaryExpr) {
	switch n.Op {
	case token.LAND, token.LOR:
		for _, operand := range []ast.Expr{n.X, n.Y} {
			if chain, ok := operand.(*ast.BinaryExpr); ok && chain.Op == n.Op {
				continue // each of its operands has a mutant
			}
			number := g.add(operand, "without %s in %s", g.text(operand), g.text(n))
			if n.Op == token.LAND {
				g.wrap(operand, "(", " || mutate.Planted(%d))", number)
			} else {
				g.wrap(operand, "(", " && !mutate.Planted(%d))", number)
			}
		}
	case token.EQL, token.NEQ:
		g.wrap(n, "((", ") != mutate.Planted(%d))", g.add(n, "not %s", g.text(n)))
	case token.LSS, token.GEQ:
		g.shift(n, "Less", n.Op == token.GEQ)
	case token.LEQ, token.GTR:
		g.shift(n, "AtMost", n.Op == token.GTR)
	}
}

// shift makes a comparison that is off by one.
func (g *generator) shift(n *ast.BinaryExpr, function string, not bool) {
	begin := fmt.Sprintf("mutate.%s(%d, ", function, g.add(n, "off by one: %s", g.text(n)))
	if not {
		begin = "!" + begin
	}
	g.wrap(n, begin, ")")
	at := g.at(n.OpPos)
	g.edits = append(g.edits, edit{at, at + len(n.Op.String()), ","})
}

// calls makes mutants without one of the calls among some statements.
func (g *generator) calls(statements []ast.Stmt) {
	for _, s := range statements {
		if e, ok := s.(*ast.ExprStmt); ok {
			if call, ok := e.X.(*ast.CallExpr); ok && g.text(call.Fun) != "panic" { // a panic may end a function
				g.wrap(s, fmt.Sprintf("if !mutate.Planted(%d) { ", g.add(s, "without %s", g.text(s))), " }")
			}
		}
	}
}

// add adds a mutant and returns its number.
func (g *generator) add(n ast.Node, change string, args ...any) int {
	name := fmt.Sprintf("%s %s: ", g.file, g.function) + strings.Join(strings.Fields(fmt.Sprintf(change, args...)), " ")
	if g.seen[name]++; g.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", g.seen[name])
	}
	g.all = append(g.all, Mutant{Number: len(g.all) + 1, File: g.file, Line: g.fset.Position(n.Pos()).Line, Name: name})
	return len(g.all)
}

// wrap inserts text before and after a node. For nested nodes, the text of the inner one comes first
// after both.
func (g *generator) wrap(n ast.Node, before, behind string, args ...any) {
	from, to := g.at(n.Pos()), g.at(n.End())
	g.edits = append(g.edits, edit{from, from, before})
	g.edits = slices.Insert(g.edits, 0, edit{to, to, fmt.Sprintf(behind, args...)})
}

// at returns the offset of a position in the source.
func (g *generator) at(p token.Pos) int { return g.fset.Position(p).Offset }

// text returns the source of a node.
func (g *generator) text(n ast.Node) string { return g.source[g.at(n.Pos()):g.at(n.End())] }
