package nameserver

import (
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/status"
)

func TestListingDoesNotDecodeUnchangedMembersAgain(t *testing.T) {
	members := slices.Collect(newCrowd(t, 300).Members())
	first := newListing(members, nil, status.Status{})
	next := newListing(members, first, status.Status{})
	at := members[0].Addr()
	assert.Equal(t, "the services are shared", &next.offers[at].services[0] == &first.offers[at].services[0], true)
	assert.Equal(t, "the ports", next.ports, first.ports)
}
