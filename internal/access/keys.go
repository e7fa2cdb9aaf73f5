package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/nokey"
)

// holders sorts the members whose keys are known by what they do with one key.
type holders struct {
	keeping  []Member  // accept it, and have not retired it
	retiring []Member  // accept it until their grace period ends
	ended    []Member  // have retired it, and their grace period has ended
	lacking  []Member  // do not accept it, and have no record of it
	until    time.Time // the latest end of a grace period
}

func holdersOf(members []Member, key string) (h holders) {
	for _, m := range where(members, hasKnownKeys) {
		end, isRetired := m.Retired[key]
		switch isAccepted := slices.Contains(m.Keys, key); {
		case isAccepted && isRetired:
			h.retiring = append(h.retiring, m)
			if end.After(h.until) {
				h.until = end
			}
		case isAccepted:
			h.keeping = append(h.keeping, m)
		case isRetired:
			h.ended = append(h.ended, m)
		default:
			h.lacking = append(h.lacking, m)
		}
	}
	return h
}

func hasKnownKeys(m Member) bool { return m.Unknown == "" || len(m.Keys) > 0 }

func unknownKeys(members []Member) []Finding {
	return unknown(where(members, func(m Member) bool { return !hasKnownKeys(m) }))
}

// compareKeys reports each key that is accepted beside the one that all members use.
func compareKeys(members []Member) []Finding {
	var keys []string
	for _, m := range members {
		keys = append(keys, m.Keys...)
	}
	primary := ""
	if own := members[0].Keys; len(own) > 0 {
		primary = own[0]
	}
	found := unknownKeys(members)
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		found = append(found, compareKey(holdersOf(members, key), escape.Short(key), key == primary)...)
	}
	return OrFine(found, "%s accepts only key %s", everybody(members), primary)
}

func compareKey(h holders, key string, isPrimary bool) []Finding {
	retired := slices.Concat(h.retiring, h.ended)
	command := "selkie keys retire " + key
	if len(h.ended) > 0 {
		command += " --grace 0s"
	}
	using := where(h.keeping, func(m Member) bool { return hasAnswered(m) && m.Keys[0] == key })
	disagreement := concern.KeyUse{ID: key, Using: names(using), Accepting: names(h.keeping), Refusing: names(h.lacking), IsPrimary: isPrimary}.Concerns()
	f := Finding{Level: Warning, Remedy: fmt.Sprintf("run '%s' there, or delete that key from a read-only key file", command)}
	switch {
	case len(h.keeping) > 0 && len(retired) > 0:
		f.Level, f.Text = Failure, fmt.Sprintf("key %s, which other members have retired, is still accepted by %s", key, names(h.keeping))
	case len(h.keeping) > 0 && key == nokey.Name:
		return []Finding{keyless(h.keeping)}
	case len(h.keeping) > 0 && len(disagreement) > 0:
		return FindingsOf(disagreement...)
	case len(h.keeping) > 0 && !isPrimary:
		f.Text = fmt.Sprintf("key %s is accepted beside the primary key, and no member has retired it", key)
		f.Remedy = "finish the steps of 'selkie help keys' on every member"
	case len(h.keeping) > 0:
		return nil
	case len(h.ended) > 0:
		f.Text = fmt.Sprintf("key %s, which other members have dropped, is still accepted until %s by %s", key, stamp(h.until), names(h.retiring))
		f.Remedy = fmt.Sprintf("if it has leaked, run '%s --force' there", command)
	default:
		f = Finding{Level: OK, Text: fmt.Sprintf("key %s is retired, but still accepted until %s", key, stamp(h.until))}
	}
	return []Finding{f}
}

func hasAnswered(m Member) bool { return m.Unknown == "" }

func keyless(members []Member) Finding {
	return Finding{Level: Warning, Text: "traffic without a key is accepted by " + names(members), Remedy: "'selkie help keys' has the steps for a first key"}
}

// refusalOfKey reports the members that admit the holder of a key.
func refusalOfKey(members []Member, key string) []Finding {
	found, h := unknownKeys(members), holdersOf(members, key)
	if len(h.keeping) > 0 {
		found = append(found, Finding{
			Level: Failure, Text: fmt.Sprintf("key %s is still accepted by %s", key, names(h.keeping)),
			Remedy: fmt.Sprintf("once all members use another key, run 'selkie keys retire %s --grace 0s' there", key),
		})
	}
	if len(h.retiring) > 0 {
		found = append(found, Finding{
			Level: Failure, Text: fmt.Sprintf("key %s is still accepted until %s by %s", key, stamp(h.until), names(h.retiring)),
			Remedy: fmt.Sprintf("wait, or run 'selkie keys retire %s --grace 0s --force' there", key),
		})
	}
	open := where(members, func(m Member) bool { return slices.Contains(m.Keys, nokey.Name) })
	if key != nokey.Name && len(open) > 0 {
		found = append(found, keyless(open))
	}
	var accepted []string
	for _, m := range members {
		for _, other := range m.Keys {
			accepted = append(accepted, escape.Short(other))
		}
	}
	accepted = slices.Compact(slices.Sorted(slices.Values(accepted)))
	if len(found) == 0 && len(h.ended) == 0 && len(accepted) > 1 {
		found = append(found, Finding{
			Level: Warning, Text: fmt.Sprintf("no member has a record of key %s, and the members accept several others: %.200s", key, strings.Join(accepted, ", ")),
			Remedy: "compare the ID with those in 'selkie keys list', and finish any other rotation",
		})
	}
	return OrFine(found, "%s refuses key %s; accepted: %.200s", everybody(members), key, cmp.Or(strings.Join(accepted, ", "), "no key"))
}
