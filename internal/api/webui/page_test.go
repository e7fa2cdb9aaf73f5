package webui

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestFilesAreSmallAndHaveThePolicy(t *testing.T) {
	mux := http.NewServeMux()
	Register(mux)
	var packed bytes.Buffer
	plain := 0
	for _, path := range []string{"/", "/page/page.css", "/page/page.js", "/page/icon.svg"} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != http.StatusOK || w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
		plain += w.Body.Len()
		z := gzip.NewWriter(&packed)
		if _, err := w.Body.WriteTo(z); err != nil || z.Close() != nil {
			t.Fatal(err)
		}
	}
	if t.Logf("%d bytes, %d compressed", plain, packed.Len()); packed.Len() > 25000 {
		t.Error("the limit is 25 kB")
	}
}
