// Command typecheck checks the types of packages and their tests for another platform, without
// compiling anything. That takes a fraction of the time of go vet. It is in this module because it
// needs the same library.
//
//	typecheck GOOS/GOARCH PACKAGE...
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"

	"github.com/selkie-go/selkie/test/heavy/releases"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: typecheck GOOS/GOARCH PACKAGE...")
	}
	if err := check(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func check(platform string, patterns []string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	system, architecture, _ := strings.Cut(platform, "/")
	loaded, err := packages.Load(&packages.Config{
		Mode:      packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedTypes | packages.NeedTypesSizes | packages.NeedSyntax,
		Env:       append(os.Environ(), "GOOS="+system, "GOARCH="+architecture, "CGO_ENABLED=0"),
		Tests:     true,
		ParseFile: releases.ParserFor(root),
	}, patterns...)
	if err != nil {
		return err
	}
	if len(loaded) == 0 {
		return fmt.Errorf("no package matches %q", patterns)
	}
	var found []error
	for _, p := range loaded {
		for _, e := range p.Errors {
			if !strings.HasSuffix(p.PkgPath, ".test") { // the generated main package of a test has lost its bodies too
				found = append(found, e)
			}
		}
	}
	return errors.Join(found...)
}
