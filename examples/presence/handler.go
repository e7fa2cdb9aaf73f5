package main

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

//go:embed index.html page.js
var page embed.FS

func (c *chat) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(page))
	mux.HandleFunc("GET /events", c.serveEvents)
	mux.HandleFunc("POST /say", c.serveSay)
	return http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(mux, 16<<10))
}

// serveEvents sends the state as server-sent events. Its user is online for as long as the request
// lasts.
func (c *chat) serveEvents(w http.ResponseWriter, req *http.Request) {
	room := req.FormValue("room")
	if name := req.FormValue("name"); name != "" {
		err := c.enter(prefixOf(room) + name)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		defer c.exit(prefixOf(room) + name)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	var sent []byte
	for {
		now, changed := c.read(room)
		event, _ := json.Marshal(now) // Texts can always be encoded.
		if !bytes.Equal(event, sent) {
			fmt.Fprintf(w, "data: %s\n\n", event)
			_ = http.NewResponseController(w).Flush() // After an error the context ends.
			sent = event
		}
		select {
		case <-changed:
		case <-time.After(time.Second): // The table can become ready without a change of its entries.
		case <-req.Context().Done():
			return
		}
	}
}

func (c *chat) serveSay(w http.ResponseWriter, req *http.Request) {
	m := message{Room: req.FormValue("room"), Name: req.FormValue("name"), Text: req.FormValue("text")}
	if m.Name == "" || m.Text == "" {
		http.Error(w, "a message needs a name and a text", http.StatusBadRequest)
		return
	}
	err := c.say(m)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}
