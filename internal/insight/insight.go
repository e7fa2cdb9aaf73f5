// Package insight tells other packages of this repository how far the member list of a node can be
// trusted, without adding to the public API. Any goroutine may use it.
package insight

import (
	"context"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/swim"
)

// A Knowledge says how far the member list of a node can be trusted.
type Knowledge uint8

// A node knows its cluster in the first two cases.
const (
	Full    Knowledge = iota
	CutOff            // the node is not ready, because it cannot talk to the others
	Partial           // the node is ready, but has not found its cluster, and can answer only for what it has
	Copying           // the node is still copying the maps, but already has the members and their tags
	None              // the node is still joining, has left or is closed
)

// IsIncomplete reports whether the node can answer only for what it has.
func (k Knowledge) IsIncomplete() bool { return k == Partial || k == Copying }

// A Report says what a node knows about its own view at one moment.
type Report struct {
	Knowledge Knowledge
	// Why says why the node does not know its cluster. It is nil if it does.
	Why error
	// LacksMaps says that the node is waiting for the maps of its cluster, or has copied only a
	// part of them.
	LacksMaps bool
	// MayLackEntries says that the node must not deny a key: it lacks the maps, or has not found
	// its cluster. That stays so if it leaves or is closed meanwhile.
	MayLackEntries bool
	// HasSavedMaps says that the node loaded entries of maps from its disk when it started.
	HasSavedMaps bool
	// HasAnswer says that some member has answered since the node started.
	HasAnswer bool
	// IsAboutToKnow says that the node is ready, and will know its cluster soon: it only waits for
	// a possible call, or catches up with a member that it has just met.
	IsAboutToKnow bool
	// Heard is when the latest packet of a member came, or zero. It is exact to one period.
	Heard time.Time
	// Period is the time between two probes.
	Period time.Duration
	// Refused has the addresses whose packets the node refuses because of their configuration.
	Refused []netip.AddrPort
}

// Of returns the report of a *selkie.Node. Package selkie sets it.
var Of func(node any) Report

// AwaitReport waits until the report of a *selkie.Node satisfies a condition, or until the context
// ends or the node is closed. The condition runs on the node's loop, so it must be quick. Package
// selkie sets it.
var AwaitReport func(ctx context.Context, node any, holds func(Report) bool) error

// CatchUp copies the entries that a *selkie.Node lacks from another member, and waits for that.
// Package selkie sets it.
var CatchUp func(ctx context.Context, node any, from swim.ID) error

// Problems returns the problems of a *selkie.Node with their causes. Package selkie sets it.
var Problems func(node any) []concern.Problem

// FactsOf returns a selkie.Member as the rules for endpoints see it. Package selkie sets it.
var FactsOf func(member any) catalog.Member

// TroubleOf says why a selkie.EndpointSet avoids the usable offers of the member at an address, or
// keeps them although the member is silent. It is empty otherwise. Package selkie sets it.
var TroubleOf func(set any, member netip.AddrPort) string

// KeyOf returns a value with the methods Watch and WatchBatches of a *selkie.Map, which report only
// one key. Package selkie sets it.
var KeyOf func(m any, key string) any

// EndpointsVersion returns a comparable value that stays the same while the members of a
// *selkie.Node, its endpoints and its knowledge do. It is nil while the node has no member list.
// Package selkie sets it.
var EndpointsVersion func(node any) any

// FenceOf returns the fence that a *selkie.Node applies to the offers of a service. Package selkie
// sets it.
var FenceOf func(node any, service string) catalog.Fence

// NextEndpoints returns a channel that is closed when the pings of a *selkie.Node may have changed
// its endpoints, which causes no event. Package selkie sets it.
var NextEndpoints func(node any) <-chan struct{}

// IsTooOldForFirstKey asks a member of a *selkie.Node whether its release lacks selkie.NoKey. It
// returns false if the member does not answer. Package selkie sets it.
var IsTooOldForFirstKey func(ctx context.Context, node any, member swim.ID) bool

// AnswersAccess finds out whether a member of a *selkie.Node can be asked whom it admits. Package
// selkie sets it.
var AnswersAccess func(ctx context.Context, node any, member swim.ID) (bool, error)

// SetRetiredKeys gives a *selkie.Node the ends of the grace periods of retired keys by ID, for its
// answers to that question and for its saved state. The map must not change afterwards. Package
// selkie sets it.
var SetRetiredKeys func(node any, ends map[string]time.Time)

// Forgotten returns the addresses of the members that a *selkie.Node was told to forget. Package
// selkie sets it.
var Forgotten func(node any) map[netip.AddrPort]bool

// FruitlessSeeds names the seed sources of a *selkie.Node that give no address, with the reasons.
// Package selkie sets it.
var FruitlessSeeds func(node any) string

// InspectMaps returns why a node of a cluster would set the maps in a data directory aside, or fail
// to start with them. Package selkie sets it.
var InspectMaps func(dir, cluster string) (reason string, err error)
