// Package concern describes what can be wrong. Each [Kind] has its level and its remedy here, and
// the code that notices a fault names the kind. The health, the metrics and 'selkie doctor' never
// derive either from a text.
package concern

import (
	"slices"
	"strings"
	"time"
)

// A Level says how healthy a cluster is, or how serious a concern is.
type Level string

// The levels, from the best to the worst.
const (
	OK      Level = "ok"
	Warning Level = "warning" // the cluster works, but with less to spare
	Failure Level = "failure" // a part of the agent does not work
	Outage  Level = "outage"  // a service, the leases or the cluster as a whole cannot be used
)

// Rank returns 0 for [OK], and up to 3 for [Outage].
func (l Level) Rank() int { return max(0, slices.Index([]Level{OK, Warning, Failure, Outage}, l)) }

// An Area is a part of the product whose health is judged.
type Area string

// The areas.
const (
	AreaMembers  Area = "members"
	AreaLeases   Area = "leases"
	AreaServices Area = "services"
	AreaMaps     Area = "maps"
	AreaAccess   Area = "access"
	AreaAgent    Area = "agent"
)

// Areas returns all areas. Of two concerns with the same level, that of the earlier area makes the
// headline.
func Areas() []Area {
	return []Area{AreaMembers, AreaLeases, AreaServices, AreaMaps, AreaAccess, AreaAgent}
}

// A Kind describes one way in which something can be wrong.
type Kind struct {
	Area     Area   `json:"area"`
	Level    Level  `json:"level"`
	Headline string `json:"-"`
	Remedy   string `json:"remedy,omitempty"` // It is empty if the texts of this kind say what to do.
}

// With returns a concern of this kind.
func (k Kind) With(text string) Concern { return Concern{k, text} }

// WithRemedy returns a special case of this kind.
func (k Kind) WithRemedy(remedy string) Kind { return Kind{k.Area, k.Level, k.Headline, remedy} }

// A Concern is one thing that is wrong. With the level [OK], it deserves a look but leaves the
// cluster healthy.
type Concern struct {
	Kind
	Text string `json:"text"`
}

// Join returns the texts of some concerns in one line.
func Join(concerns []Concern) string {
	var texts []string
	for _, c := range concerns {
		texts = append(texts, c.Text)
	}
	return strings.Join(texts, "; ")
}

// A Problem groups the concerns that a member reports under one public name, such as "certificate".
type Problem struct {
	Kind  string    `json:"kind"`
	Since time.Time `json:"since"`
	Text  string    `json:"text"`
	// Causes is empty if the name says all that is known.
	Causes []Concern `json:"causes,omitempty"`
}

// Concerns returns at least one concern.
func (p Problem) Concerns() []Concern {
	if len(p.Causes) > 0 {
		return p.Causes
	}
	return []Concern{OfProblem(p.Kind).With(p.Text)}
}
