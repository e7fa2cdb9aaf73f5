package repository

import (
	"fmt"
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

func TestEveryExportedNameIsDocumented(t *testing.T) {
	documented := make(map[string]bool) // packages, by directory
	for _, s := range sources(t, ".go") {
		if s.isTest() {
			continue
		}
		documented[s.room()] = documented[s.room()] || s.ast.Doc != nil
		for _, complaint := range undocumented(s) {
			t.Error(complaint)
		}
	}
	for dir, ok := range documented {
		if !ok {
			t.Errorf("%s: no file has a package comment", dir)
		}
	}
}

// undocumented finds exported names of a public package without a comment that
// begins with them.
func undocumented(s source) []string {
	if s.ast.Name.Name == "main" || strings.Contains("/"+s.path, "/internal/") {
		return nil
	}
	var found []string
	want := func(name *ast.Ident, docs ...*ast.CommentGroup) {
		if name.IsExported() && !speaksOf(name.Name, docs) {
			found = append(found, fmt.Sprintf("%v: %s has no comment that begins with its name", s.fset.Position(name.Pos()), name.Name))
		}
	}
	for _, decl := range s.ast.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil || receiver(decl.Recv.List[0].Type).IsExported() {
				want(decl.Name, decl.Doc)
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					want(spec.Name, spec.Doc, decl.Doc)
				case *ast.ValueSpec:
					if grouped(decl, spec) {
						continue
					}
					for _, name := range spec.Names {
						want(name, spec.Doc, decl.Doc)
					}
				}
			}
		}
	}
	return found
}

// grouped reports whether a constant or variable has a comment behind it, or
// is one of several that share one.
func grouped(decl *ast.GenDecl, spec *ast.ValueSpec) bool {
	return spec.Comment != nil || decl.Lparen.IsValid() && decl.Doc != nil
}

// receiver returns the name of the type that a method belongs to.
func receiver(t ast.Expr) *ast.Ident {
	switch t := t.(type) {
	case *ast.StarExpr:
		return receiver(t.X)
	case *ast.IndexExpr:
		return receiver(t.X)
	case *ast.IndexListExpr:
		return receiver(t.X)
	case *ast.Ident:
		return t
	}
	return ast.NewIdent("_")
}

// speaksOf reports whether one of the comments begins with the name, or with
// an article and the name.
func speaksOf(name string, docs []*ast.CommentGroup) bool {
	begins := regexp.MustCompile(`^((A|An|The) )?` + name + `\b`)
	for _, doc := range docs {
		if doc != nil && begins.MatchString(strings.TrimSpace(doc.Text())) {
			return true
		}
	}
	return false
}

func TestDocumentationCheckFindsEveryMissingComment(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"func F() {}", "F has no comment"},
		{"// Does something.\nfunc F() {}", "F has no comment"},
		{"// Fast is another word.\nfunc F() {}", "F has no comment"},
		{"// F does something.\nfunc F() {}", ""},
		{"func f() {}", ""},
		{"type T int", "T has no comment"},
		{"// A T is something.\ntype T int", ""},
		{"type t int\nfunc (*t) F() {}", ""},
		{"// A T is something.\ntype T[A, B any] struct{}\nfunc (t *T[A, B]) F() {}", "F has no comment"},
		{"const C = 1", "C has no comment"},
		{"const C = 1 // of them", ""},
		{"var (\n\tA = 1\n)", "A has no comment"},
		{"// The letters.\nvar (\n\tA = 1\n\tB = 2\n)", ""},
		{"var (\n\t// A is the first.\n\tA = 1\n)", ""},
	} {
		wantFound(t, test.text, undocumented(parse(t, "a.go", "package a\n\n"+test.text+"\n")), test.want)
	}
	wantFound(t, "a command", undocumented(parse(t, "a.go", "package main; func F() {}")), "")
	wantFound(t, "an internal package", undocumented(parse(t, "internal/a/a.go", "package a; func F() {}")), "")
}

// A sentence may be reworded, and may quote what a stranger has written. Package concern has kinds instead.
func TestNoCodeSearchesOurOwnSentences(t *testing.T) {
	search := regexp.MustCompile(`strings\.(Contains|HasSuffix)\([\w.()]+, "[^"]*[a-z] [a-z][^"]*"\)`)
	for _, s := range sources(t, ".go") {
		if s.isTest() || isWorkshop(s.room()) {
			continue
		}
		for _, call := range search.FindAllString(string(s.text), -1) {
			// Released agents have no other way to say that they lack a field, and their words can no longer change.
			if !strings.HasSuffix(call, ` is not known")`) {
				t.Errorf("%s decides by a sentence: %s", s.path, call)
			}
		}
	}
}
