package server

import (
	"runtime"
	"slices"
	"testing"
	"unsafe"
	"weak"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// memberWithTags returns a member whose metadata nothing else refers to.
func memberWithTags(t *testing.T, tags string) (m selkie.Member) {
	t.Helper()
	const fields = `"name":"web-1","addr":"10.0.0.1:1","generation":1,"state":"alive"`
	assert.Must(t, m.UnmarshalJSON([]byte(`{`+fields+`,"tags":{`+tags+`}}`)))
	return m
}

func TestHistoriesDoNotKeepOldTagsInMemory(t *testing.T) {
	const (
		healthy = `"selkie.service.web":"0.0.0.0:80"`
		failing = `"selkie.service.web":"0.0.0.0:80 timeout"`
	)
	for name, tags := range map[string]struct{ old, current string }{
		"a service recovers":     {failing, healthy},
		"a service fails":        {healthy, failing},
		"a service is withdrawn": {failing, ""},
		"a drain ends":           {healthy + `,"selkie.drained":"repairs"`, healthy},
		"the zone stays":         {healthy + `,"zone":"a"`, healthy + `,"zone":"a","version":"2"`},
		"another tag changes":    {failing, failing + `,"version":"2"`},
	} {
		t.Run(name, func(t *testing.T) {
			log := NewEventLog()
			old := memberWithTags(t, tags.old)
			assert.Equal(t, "the number of services", len(slices.Collect(old.Services())), 1)
			// The name and the tags are parts of one string.
			metadata := weak.Make(unsafe.StringData(old.Name()))
			log.note(selkie.Event{Kind: selkie.EventUp, Member: old})
			log.note(selkie.Event{Kind: selkie.EventUpdated, Member: memberWithTags(t, tags.current)})

			runtime.GC()
			assert.Equal(t, "the old tags are freed", metadata.Value() == nil, true)
			runtime.KeepAlive(log)
		})
	}
}
