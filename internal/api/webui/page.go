// Package webui serves the files of the page that shows a cluster. They hold nothing about the
// cluster, so they need no token.
package webui

import (
	"bytes"
	"embed"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"time"
)

//go:embed index.html *.css *.js *.svg
var files embed.FS

// policy lets the page load from its own server only, and forbids markup from strings.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

var kinds = map[string]string{".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}

// Register adds the routes of the files.
func Register(mux *http.ServeMux) {
	mux.Handle("GET /{$}", file("index.html", "text/html"))
	mux.Handle("GET /page/icon.svg", file("icon.svg", kinds[".svg"]))
	mux.Handle("GET /page/page.css", file("page.css", kinds[".css"]))
	mux.Handle("GET /page/page.js", file("page.js", kinds[".js"]))
	mux.HandleFunc("GET /page/{file}", serveImport)
}

// serveImport serves the files that page.js and page.css import. Their names may change with each release.
func serveImport(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	kind := kinds[path.Ext(name)]
	if kind == "" || !fs.ValidPath(name) {
		http.NotFound(w, r)
		return
	}
	file(name, kind)(w, r)
}

// commentLine matches a line of a script that has only a comment, which the browser does not need.
// The line break stays, so that the line numbers of errors are those of the source.
var commentLine = regexp.MustCompile(`(?m)^ *//.*`)

func file(name, kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", kind+"; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		content, err := files.ReadFile(name)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		if path.Ext(name) == ".js" {
			content = commentLine.ReplaceAll(content, nil)
		}
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	}
}
