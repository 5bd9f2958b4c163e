package main

import (
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"strings"
	"testing"
)

// Unlike a cross-compilation, this doesn't build the standard library a second time.
func TestTheWindowsSourcesTypeCheck(t *testing.T) {
	defer func(before build.Context) { build.Default = before }(build.Default)
	build.Default.GOOS, build.Default.CgoEnabled = "windows", false
	root, err := exec.Command("go", "env", "GOROOT").Output() // -trimpath removes the built-in value.
	check(t, err)
	build.Default.GOROOT = strings.TrimSpace(string(root))
	sources, err := build.ImportDir(".", 0)
	check(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range sources.GoFiles {
		file, err := parser.ParseFile(positions, name, nil, 0)
		check(t, err)
		files = append(files, file)
	}
	checker := types.Config{Importer: importer.ForCompiler(positions, "source", nil)}
	checked, err := checker.Check("main", positions, files, nil)
	check(t, err)
	equal(t, checked.Scope().Lookup("windowsKeyboard") != nil, true)
}
