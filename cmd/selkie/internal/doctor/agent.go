package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/nokey"
)

// This file has the checks of the agent itself.

func agent(e *Evidence) (found []Finding) {
	if !e.IsReady {
		f := Finding{Level: Failure, Text: "it is not ready"}
		if len(e.Problems) == 0 || len(e.Problems) == 1 && e.hasProblem(selkie.ProblemPaused) { // A pause is never the reason.
			f.Remedy = concern.NotReady.Remedy
		}
		// These two problems, which follow, have the same details as the reason.
		switch {
		case e.NotReady == "":
		case e.hasProblem(selkie.ProblemUnrelated):
			f.Text += ", because it stays outside the cluster"
		case e.hasProblem(selkie.ProblemNoSeed):
			f.Text += ", because it has reached no seed"
		default:
			f.Text += ": " + e.NotReady
		}
		found = append(found, f)
	}
	found = append(found, e.problemsOf("agent")...)
	called := describe.Called(describe.Ref(e.Self.Member))
	if len(e.Problems) > 0 {
		return access.OrFine(found, "%s is ready", called)
	}
	return access.OrFine(found, "%s is ready, and has no problem", called)
}

func keys(e *Evidence) (found []Finding) {
	switch {
	case e.IsFoca:
		return skipped("packets of foca cannot be encrypted")
	case e.isTLS() && e.Keys == nil:
		return access.OrFine(e.accessCheck(access.CheckKeys), "none is needed: TLS encrypts all connections")
	case e.Keys != nil && slices.ContainsFunc(e.Keys.Keys, func(k client.Key) bool { return k.Held && k.ID == nokey.Name }):
		first := Finding{Level: Warning, Text: "the cluster is getting its first key", Remedy: "finish the steps of 'selkie help keys' on every agent"}
		return append([]Finding{first}, slices.DeleteFunc(e.accessCheck(access.CheckKeys), func(f Finding) bool { return f.Level != Failure })...)
	case !e.Self.Encrypted && e.Self.Member.Addr().Addr().IsLoopback():
		return fine("there is none, and only this machine reaches the agent")
	case !e.Self.Encrypted:
		return []Finding{{
			Level: Warning, Text: "packets are not encrypted: anybody who can send one can take part in the cluster",
			Remedy: "make a key with 'selkie keygen', and give it to all members with --key-file; 'selkie help keys' says how to avoid downtime",
		}}
	case len(e.accessCheck(access.CheckKeys)) > 0:
		return e.accessCheck(access.CheckKeys)
	case e.Keys == nil:
		return skipped("packets are encrypted, but the program does not list its keys")
	}
	// The members were not asked, so only the keys that they have announced can be compared.
	var primary string
	for _, k := range e.Keys.Keys {
		use := concern.KeyUse{ID: k.ID, Using: e.answering(k.Using), Refusing: e.answering(k.Missing), IsPrimary: k.Primary}
		if !k.Held {
			use.Refusing = "this agent"
		}
		if k.Primary || use.Using != "" {
			found = append(found, access.FindingsOf(use.Concerns()...)...)
		}
		if k.Primary {
			primary = k.ID
		}
	}
	return access.OrFine(append(found, acceptedKeys(e)...), "all that answered use key %s", primary)
}

const (
	// slowDisk is the time for a write from which the maps may not be saved within their second.
	slowDisk = time.Second / 2
	// littleRoom is enough for a rewrite of the largest maps.
	littleRoom = 256 << 20
)

func disk(e *Evidence) (found []Finding) {
	d := e.Disk
	switch {
	case d == nil:
		return skipped("this program or version does not test its disk")
	case d.Dir == "" && e.Self.MapsDir != "":
		return skipped("there is no --data-dir, and no maps are saved in " + e.Self.MapsDir + " yet")
	case d.Dir == "":
		return skipped("there is no --data-dir: after a restart the agent needs a seed, and gets the maps from others")
	case d.Error != "":
		return []Finding{e.allowForPause(Finding{Level: Failure, Text: "a test file cannot be written: " + d.Error, Remedy: concern.OfProblem(string(selkie.ProblemStorage)).Remedy})}
	}
	took := time.Duration(d.WriteSeconds * float64(time.Second))
	text := fmt.Sprintf("a write to %s takes %v", d.Dir, took.Round(time.Millisecond/10))
	if took >= slowDisk {
		found = append(found, e.allowForPause(Finding{Level: Warning, Text: text, Remedy: "use a faster or less busy disk: a crash loses what is not flushed"}))
	}
	if d.FreeBytes != nil {
		free := fmt.Sprintf("%d MiB are free", *d.FreeBytes>>20)
		if text += ", and " + free; *d.FreeBytes < littleRoom {
			found = append(found, Finding{Level: Warning, Text: "only " + free + " in " + d.Dir, Remedy: "free some space"})
		}
	}
	return access.OrFine(found, "%s", text)
}

// allowForPause adds to the remedy for a slow test of the disk that a pause may be the cause.
func (e *Evidence) allowForPause(f Finding) Finding {
	if e.Disk.WriteSeconds >= slowDisk.Seconds() && e.hasProblem(selkie.ProblemPaused) {
		f.Remedy = "try again, because the agent may have been paused during the test; otherwise " + f.Remedy
	}
	return f
}

func certificates(e *Evidence) []Finding {
	if !e.isTLS() {
		return nil
	}
	return access.OrFine(e.problemsOf("certificate"), "it is valid until %s", e.Self.CertificateExpiry.UTC().Format(time.RFC3339))
}
