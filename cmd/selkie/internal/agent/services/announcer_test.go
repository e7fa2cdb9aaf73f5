package services

import (
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func TestAgentWarnsOfAShutdownThatADrainHides(t *testing.T) {
	a := newAnnouncer(map[string]string{"db": "deploy"}, assert.NewLogger())
	db := selkie.Service{Name: "db", Addr: netip.MustParseAddrPort("0.0.0.0:5432"), Token: 7}
	a.update(leased, []selkie.Service{db})
	assert.Equal(t, "warnings before the shutdown", len(a.unseen()), 0)

	db.Failure = servicetag.GivingWay
	a.update(leased, []selkie.Service{db})
	assert.Equal(t, "warnings", a.unseen(), []api.Warning{api.HandoverWarning("db")})
	assert.Equal(t, "the announced failure", a.services()[0].Failure, "drained: deploy")

	a.resume("db")
	assert.Equal(t, "warnings once the tags show the shutdown", len(a.unseen()), 0)
}

func TestAStandbyThatCallersCannotReachIsNotReady(t *testing.T) {
	a := newAnnouncer(nil, assert.NewLogger())
	db := []selkie.Service{{Name: "db", Addr: netip.MustParseAddrPort("0.0.0.0:5432")}}
	a.update(configured, db)
	a.follow(db)
	a.replaceMarked(isReady, nil, db)
	assert.Equal(t, "the announced failure", a.services()[0].Failure, servicetag.ReadyStandby)

	a.setPorts(map[instanceKey]string{keyOf(db[0]): "listens only on loopback"}, nil)
	assert.Equal(t, "the announced instances", len(a.services()), 0)
}
