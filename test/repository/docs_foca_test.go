package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// exported returns what packages declare: "swim.Core" and "Core.Leave", which is a method
// or a field, and "Core" for short.
func exported(t *testing.T, dirs ...string) map[string]bool {
	t.Helper()
	names := make(map[string]bool)
	for _, dir := range dirs {
		paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range file.Decls {
				declared(d, func(what string) { names[file.Name.Name+"."+what], names[what] = true, true }, func(what string) { names[what] = true })
			}
		}
	}
	return names
}

// declared hands over the names of a declaration, and those of the members of its types.
func declared(d ast.Decl, add, member func(string)) {
	if f, ok := d.(*ast.FuncDecl); ok {
		if f.Recv == nil {
			add(f.Name.Name)
		} else {
			member(receiverName(f.Recv.List[0].Type) + "." + f.Name.Name)
		}
		return
	}
	for _, spec := range d.(*ast.GenDecl).Specs {
		switch s := spec.(type) {
		case *ast.ValueSpec:
			for _, name := range s.Names {
				add(name.Name)
			}
		case *ast.TypeSpec:
			add(s.Name.Name)
			fields := &ast.FieldList{}
			switch typ := s.Type.(type) {
			case *ast.StructType:
				fields = typ.Fields
			case *ast.InterfaceType:
				fields = typ.Methods
			}
			for _, field := range fields.List {
				for _, name := range field.Names {
					member(s.Name.Name + "." + name.Name)
				}
			}
		}
	}
}

func receiverName(typ ast.Expr) string {
	switch x := typ.(type) {
	case *ast.StarExpr:
		return receiverName(x.X)
	case *ast.IndexExpr:
		return receiverName(x.X)
	case *ast.IndexListExpr:
		return receiverName(x.X)
	case *ast.Ident:
		return x.Name
	}
	return ""
}

func TestNamesForThoseWhoKnowFocaExist(t *testing.T) {
	t.Chdir(root)
	text, err := os.ReadFile("docs/migrate/foca.md")
	if err != nil {
		t.Fatal(err)
	}
	names := exported(t, ".", "swim", "swim/swimtest", "foca", "transport/udp")
	theirs := map[string]bool{"TimerToken": true}
	said := regexp.MustCompile(`\b(?:(?:selkie|swim|swimtest|foca|udp|Core|Node|Outbox|Config|Gossip|Wire)\.[A-Z]\w*|(?:Timer|Notify|Message|Drop|Err|Wire)[A-Z]\w*)`)
	found := said.FindAllString(string(text), -1)
	for _, name := range found {
		name = strings.Replace(name, "Gossip.", "Task.", 1) // a field of that type
		if !names[name] && !theirs[name] {
			t.Errorf("docs/migrate/foca.md names %s, which does not exist", name)
		}
	}
	if len(found) < 100 {
		t.Errorf("%d names were found", len(found))
	}
}
