package explain

import (
	"encoding/json"
	"time"
)

// A savedEpisode is an [Episode] in the file. Episodes are also part of the admin API, which must
// be able to change without changing the file.
type savedEpisode struct {
	Name        string     `json:"name"`
	Generation  uint64     `json:"generation"`
	Incarnation uint64     `json:"incarnation"`
	From        time.Time  `json:"from"`
	Down        time.Time  `json:"down,omitzero"`
	End         time.Time  `json:"end,omitzero"`
	Removed     time.Time  `json:"removed,omitzero"`
	Next        uint64     `json:"next_generation,omitempty"`
	Left        bool       `json:"left,omitempty"`
	Gap         bool       `json:"gap,omitempty"`
	Proof       string     `json:"proof,omitempty"`
	Accusers    []string   `json:"accusers,omitempty"`
	LastHeard   time.Time  `json:"last_heard,omitzero"`
	Probe       savedProbe `json:"probe,omitzero"`

	BeganEarlier bool `json:"began_earlier,omitempty"`
	EndedEarlier bool `json:"ended_earlier,omitempty"`
}

type savedProbe struct {
	Time    time.Time `json:"time"`
	Helpers int       `json:"helpers"`
	Nacks   int       `json:"nacks"`
	Stream  bool      `json:"stream"`
}

func saveEpisode(e Episode) savedEpisode {
	return savedEpisode{
		Name: e.Name, Generation: e.Generation, Incarnation: e.Incarnation,
		From: e.From, Down: e.Down, End: e.End, Removed: e.Removed, Next: e.Next, Left: e.Left, Gap: e.Gap,
		Proof: e.Proof, Accusers: e.Accusers, LastHeard: e.LastHeard, Probe: savedProbe(e.Probe),
		BeganEarlier: e.BeganEarlier, EndedEarlier: e.EndedEarlier,
	}
}

func (s savedEpisode) episode() Episode {
	return Episode{
		Name: s.Name, Generation: s.Generation, Incarnation: s.Incarnation,
		From: s.From, Down: s.Down, End: s.End, Removed: s.Removed, Next: s.Next, Left: s.Left, Gap: s.Gap,
		Cause:  Cause{Proof: s.Proof, Accusers: s.Accusers, LastHeard: s.LastHeard, Probe: Probe(s.Probe)},
		Bounds: Bounds{BeganEarlier: s.BeganEarlier, EndedEarlier: s.EndedEarlier},
	}
}

// Save returns the history in the form that Restore reads.
func (h *History) Save() ([]byte, error) {
	saved := make(map[string][]savedEpisode)
	for addr, all := range h.episodes() {
		for _, e := range all {
			saved[addr] = append(saved[addr], saveEpisode(e))
		}
	}
	return json.Marshal(saved)
}

// Restore adds what an earlier process has saved. Its open suspicions are dropped.
func (h *History) Restore(text []byte) error {
	var saved map[string][]savedEpisode
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for addr, episodes := range saved {
		var all []Episode
		for _, s := range episodes {
			if e := s.episode(); !e.open() || e.declared() || e.Left {
				all = append(all, e)
			}
		}
		if len(all) > 0 {
			e := &all[len(all)-1]
			e.Gap = e.Gap || e.open()
			h.set(addr, all)
		}
	}
	return nil
}
