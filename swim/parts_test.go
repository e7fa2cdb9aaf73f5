package swim_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// A part calls only parts that stand above it in Core, and only its own methods assign to its fields.
func TestPartsOwnTheirState(t *testing.T) {
	long.Only(t)
	fset, files := parseDir(t, ".")
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}
	pkg, err := (&types.Config{Importer: standard()}).Check("swim", fset, files, info)
	if err != nil {
		t.Fatal(err)
	}
	owners := ownersOfFields(t, pkg.Scope().Lookup("Core").Type().Underlying().(*types.Struct))
	for _, file := range files {
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok || f.Name.Name == "NewGuard" { // it gives the members a journal
				continue
			}
			receiver := info.Defs[f.Name].(*types.Func).Signature().Recv()
			for _, name := range assignedFields(f) {
				if owner, ok := owners[info.Uses[name].Pos()]; ok && (receiver == nil || typeName(receiver.Type()) != owner) {
					t.Errorf("%v: %s assigns to %s.%s", fset.Position(name.Pos()), f.Name, owner, name)
				}
			}
		}
	}
}

// ownersOfFields returns the part of each field, by the position of the field. It checks the order of the parts.
func ownersOfFields(t *testing.T, core *types.Struct) map[token.Pos]string {
	var parts []string
	for part := range core.Fields() {
		parts = append(parts, typeName(part.Type()))
	}
	owners := map[token.Pos]string{}
	for i := 1; i < len(parts); i++ { // all parts share the first, the env
		for field := range core.Field(i).Type().Underlying().(*types.Struct).Fields() {
			switch called := slices.Index(parts, typeName(field.Type())); {
			case called >= i || typeName(field.Type()) == "Core":
				t.Errorf("%s must not call %s", parts[i], typeName(field.Type()))
			case called < 0:
				owners[field.Pos()] = parts[i]
			}
		}
	}
	return owners
}

// assignedFields returns b and c for each assignment to a.b[i].c in a function.
func assignedFields(f *ast.FuncDecl) (names []*ast.Ident) {
	var targets []ast.Expr
	for node := range ast.Preorder(f) {
		switch node := node.(type) {
		case *ast.AssignStmt:
			targets = append(targets, node.Lhs...)
		case *ast.IncDecStmt:
			targets = append(targets, node.X)
		}
	}
	for i := 0; i < len(targets); i++ {
		switch target := targets[i].(type) {
		case *ast.SelectorExpr:
			names, targets = append(names, target.Sel), append(targets, target.X)
		case *ast.IndexExpr:
			targets = append(targets, target.X)
		}
	}
	return names
}

func typeName(t types.Type) string {
	switch t := t.(type) {
	case *types.Pointer:
		return typeName(t.Elem())
	case *types.Named:
		return t.Obj().Name()
	}
	return ""
}
