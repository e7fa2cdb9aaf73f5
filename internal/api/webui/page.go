// Package webui serves the files of the page that shows a cluster. They hold nothing about the
// cluster, so they need no token.
package webui

import (
	"embed"
	"net/http"
)

//go:embed index.html page.css page.js icon.svg
var files embed.FS

// policy lets the page load from its own server only, and forbids markup from strings.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Register adds the routes of the files.
func Register(mux *http.ServeMux) {
	mux.Handle("GET /{$}", file("index.html", "text/html"))
	mux.Handle("GET /page/page.css", file("page.css", "text/css"))
	mux.Handle("GET /page/page.js", file("page.js", "text/javascript"))
	mux.Handle("GET /page/icon.svg", file("icon.svg", "image/svg+xml"))
}

func file(name, kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", kind+"; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		http.ServeFileFS(w, r, files, name)
	}
}
