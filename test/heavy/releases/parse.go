package releases

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

// ParserFor returns a parser for package go/packages that drops the bodies of the functions outside
// of a directory. Checking the types of dependencies in this form is much quicker than compiling
// them. It causes errors there, which the caller has to ignore.
func ParserFor(directory string) func(*token.FileSet, string, []byte) (*ast.File, error) {
	return func(files *token.FileSet, name string, source []byte) (*ast.File, error) {
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		if err == nil && !strings.HasPrefix(name, directory+string(filepath.Separator)) {
			dropBodies(file)
		}
		return file, err
	}
}

func dropBodies(file *ast.File) {
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok {
			function.Body = nil
		}
	}
}
