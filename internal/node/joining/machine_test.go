package joining

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/swim"
)

// A transition says what an input does to a machine that other inputs have brought into a state.
type transition struct {
	name    string // begins with the rule of docs/internals/joining.md
	cfg     Config
	given   []input
	from    string
	input   []input
	to      string
	outputs []string
}

func all(inputs ...input) []input { return inputs }

var (
	mapsOfAnn     = copied(Copy{From: ann, HasJoined: true})
	copyingAnn    = copying(Copy{From: ann, HasJoined: true})
	mapsOfBen     = copied(Copy{From: ben, HasJoined: true})
	mapsOfLoneBen = copied(Copy{From: ben, HasJoined: true, WasAlone: true})
	annWaits      = map[swim.ID]Outcome{ann: {IsWaiting: true}}
	benWaits      = map[swim.ID]Outcome{ben: {IsWaiting: true}}
	strict        = Config{IsStrict: true}
)

// lacksTagsOfBen lets a node join through Ann, whose list has Ben.
func lacksTagsOfBen(r *rig) {
	r.apply(hear(ann), hear(ben), lacksTags(ben, true), mapsOfAnn, listFrom(ann))
}

var transitions = []transition{
	{
		name:  "J1 the maps of a member that has joined count",
		given: all(hear(ann)), from: "maps", input: all(mapsOfAnn), to: "list",
		outputs: []string{"ask ann"},
	},
	{
		name:  "J1 the maps of a member that is joining do not count",
		given: all(hear(ann)), from: "maps", input: all(copied(Copy{From: ann})), to: "maps",
	},
	{
		name:  "J1 the maps of a founder count",
		given: all(hear(ann), hear(ben)), from: "maps", input: all(copied(Copy{From: ann, HasJoined: true, WasAlone: true})), to: "list",
		outputs: []string{"ask ann"},
	},
	{
		name:  "J1 the maps of a member that restarted alone beside an older one do not count",
		given: all(hear(ann), hear(ben)), from: "maps", input: all(copied(Copy{From: ben, HasJoined: true, WasAlone: true})), to: "maps",
	},
	{
		name:  "J1 a node that was alone stops saying so when it has copied a cluster",
		given: all(after(seedTime), hear(ann)), from: "joined, alone, catching up", input: all(listFrom(ann), mapsOfAnn), to: "joined",
	},
	{
		name: "J2 seeds have time to answer",
		from: "maps", input: all(after(seedTime - time.Millisecond)), to: "maps",
	},
	{
		name: "J2 a node starts a cluster when its seeds have had their time",
		from: "maps", input: all(after(seedTime)), to: "joined, alone",
	},
	{
		name:  "J2 a node without a copy starts no cluster beside a silent seed",
		given: all(silentSeeds), from: "maps", input: all(after(time.Hour)), to: "maps",
	},
	{
		name:  "J2 it starts one when the seed refuses",
		given: all(silentSeeds, after(time.Hour)), from: "maps", input: all(refusingSeeds), to: "joined, alone, awaits a call",
	},
	{
		name:  "J2 a member that was joining too and is down now replaces no proof",
		given: all(silentSeeds, hear(ann), copied(Copy{From: ann})), from: "maps", input: all(becomes(ann, swim.Down), after(time.Hour)), to: "maps",
	},
	{
		name:  "J2 beside a name that does not exist, a node starts a cluster but does not know it",
		given: all(silentSeeds, missingName), from: "maps", input: all(after(time.Hour)), to: "joined, alone, silent seeds",
	},
	{
		name:  "J2 an empty list of seeds hides nobody",
		given: all(silentSeeds, emptyList), from: "maps", input: all(after(seedTime)), to: "joined, alone, silent seeds",
	},
	{
		name:  "J3 new members are not the cluster while most seeds are silent",
		given: all(mostAreSilent(true), hear(ann)), from: "maps", input: all(searchFinds(nil)), to: "maps",
		outputs: []string{"search [ann pause pause]"},
	},
	{
		name:  "J3 they ask each other nothing meanwhile",
		given: all(mostAreSilent(true), hear(ann), searchFinds(nil)), from: "maps", input: all(searchFinds(nil)), to: "maps",
		outputs: []string{"search []"},
	},
	{
		name:  "J3 they go on when half of the seeds have answered",
		given: all(mostAreSilent(true), hear(ann), searchFinds(nil)), from: "maps", input: all(mostAreSilent(false), searchFinds(nil)), to: "joined",
		outputs: []string{"search [ann pause]"},
	},
	{
		name:  "J3 a node with its own copy does not count the silent seeds",
		given: all(ownCopy, mostAreSilent(true), hear(ann)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ann pause pause]"},
	},
	{
		name:  "J2 a node that knows a member starts no cluster",
		given: all(hear(ann)), from: "maps", input: all(after(time.Hour)), to: "maps",
	},
	{
		name:  "J2 a node starts a cluster when no saved member has answered in time",
		given: all(saved(ann)), from: "maps", input: all(after(seedTime)), to: "joined, alone, silent members",
	},
	{
		name: "J2 time does not replace the proof for a strict bootstrap",
		cfg:  strict, given: all(lacksProof(true)), from: "maps", input: all(after(time.Hour)), to: "maps",
	},
	{
		name: "J2 a strict bootstrap starts a cluster as soon as it has proof",
		cfg:  strict, given: all(lacksProof(true)), from: "maps", input: all(lacksProof(false)), to: "joined, alone",
	},
	{
		name: "J2 a cluster of foca has no maps to wait for",
		cfg:  Config{IsForeign: true}, from: "maps", input: all(hear(ann)), to: "joined, alone",
	},
	{
		name:  "J2 a node that has heard a member which is not active yet starts no cluster at once",
		given: all(hearsRejection), from: "maps", input: all(after(seedTime - time.Millisecond)), to: "maps",
	},
	{
		name:  "J3 members that start together take the maps of the oldest after two quiet passes",
		given: all(hear(ben), hear(ann)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ann ben pause pause]"},
	},
	{
		name:  "J3 a member that does not answer ends the search",
		given: all(hear(ann), hear(ben)), from: "maps", input: all(searchFinds(map[swim.ID]Outcome{ann: {HasFailed: true}})), to: "maps",
		outputs: []string{"search [ann ben]"},
	},
	{
		name:  "J3 a saved member that has had its time is not asked",
		given: all(saved(ann), hear(ben), after(seedTime)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ben pause pause]"},
	},
	{
		name:  "J3 a member that waits is asked in each pass",
		given: all(hear(ann), hear(ben)), from: "maps", input: all(searchFinds(annWaits)), to: "maps",
		outputs: []string{"search [ann ben" + strings.Repeat(" pause ann", maxPasses) + "]"},
	},
	{
		name:  "J3 during a long wait only the member that waits is asked",
		given: all(hear(ann), hear(ben), searchFinds(annWaits)), from: "maps", input: all(searchFinds(annWaits)), to: "maps",
		outputs: []string{"search [ann]"},
	},
	{
		name:  "J3 the passes begin again when a long wait has ended",
		given: all(hear(ann), hear(ben), searchFinds(annWaits)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ann ann ben pause]"},
	},
	{
		name:  "J3 nobody is asked while the node itself has long been waiting for a seed",
		given: all(hear(ann), searching(true), searchFinds(nil)), from: "maps", input: all(searchFinds(nil)), to: "maps",
		outputs: []string{"search []"},
	},
	{
		name:  "J3 an older member that is heard during a long wait is copied",
		given: all(hear(ben), searchFinds(benWaits), hear(ann)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ann ben pause pause]"},
	},
	{
		name:  "J4 a node waits for its only source if that goes down",
		given: all(hear(ann)), from: "maps", input: all(becomes(ann, swim.Down), after(time.Hour)), to: "maps",
	},
	{
		name:  "J4 a node gives up its only source if that leaves",
		given: all(hear(ann)), from: "maps", input: all(becomes(ann, swim.Left), after(seedTime)), to: "joined, alone",
		outputs: []string{"give up ann"},
	},
	{
		name:  "J4 a source that was copied is not awaited",
		given: all(hear(ann), copied(Copy{From: ann})), from: "maps", input: all(becomes(ann, swim.Down), after(seedTime)),
		to: "joined, alone, silent members",
	},
	{
		name:  "J4 the maps of a younger member do not replace those of an older one that is down",
		given: all(hear(ann), hear(ben), becomes(ann, swim.Down)), from: "maps", input: all(searchFinds(nil)), to: "maps",
		outputs: []string{"search [ben" + strings.Repeat(" pause", maxPasses) + "]"},
	},
	{
		name:  "J4 a node with its own copy gives up its only source if that goes down",
		given: all(ownCopy, hear(ann)), from: "maps", input: all(becomes(ann, swim.Down), after(seedTime)), to: "joined, alone, lost source",
		outputs: []string{"give up ann"},
	},
	{
		name:  "J4 a node with its own copy ends its passes without a member that is down",
		given: all(ownCopy, hear(ann), hear(ben), becomes(ann, swim.Down)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"give up ann", "search [ben pause pause]"},
	},
	{
		name:  "J4 a node with its own copy waits for a suspect",
		given: all(ownCopy, hear(ann)), from: "maps", input: all(becomes(ann, swim.Suspect), after(time.Hour)), to: "maps",
	},
	{
		name:  "J4 a node's own copy does not stand for the maps of another cluster",
		given: all(ownCopy, restart, hear(ann)), from: "maps", input: all(becomes(ann, swim.Down), after(time.Hour)), to: "maps",
	},
	{
		name:  "J4 a node that was alone waits for a member that it has heard, once it joins a cluster",
		given: all(after(seedTime), hear(ben), restart), from: "maps", input: all(becomes(ben, swim.Down), after(time.Hour)), to: "maps",
	},
	{
		name:  "J5 the list of the source ends the wait",
		given: all(hear(ann), mapsOfAnn), from: "list", input: all(listFrom(ann)), to: "joined",
	},
	{
		name:  "J5 time does not replace the list",
		given: all(hear(ann), mapsOfAnn), from: "list", input: all(isInVain, after(time.Hour)), to: "list",
		outputs: []string{"ask ann"},
	},
	{
		name:  "J5 a slow source gets no second question",
		given: all(hear(ann), mapsOfAnn), from: "list", input: all(after(time.Hour), isAnswered), to: "joined",
	},
	{
		name:  "J5 the pauses between questions grow",
		given: all(hear(ann), mapsOfAnn, isInVain, after(firstQuestionPause)), from: "list",
		input: all(isInVain, after(firstQuestionPause)), to: "list",
	},
	{
		name:  "J5 another member takes the place of a source that is gone",
		given: all(hear(ann), hear(ben), mapsOfAnn), from: "list", input: all(becomes(ann, swim.Down), isInVain, after(time.Second)), to: "list",
		outputs: []string{"ask ben"},
	},
	{
		name:  "J5 the list of that member ends the wait",
		given: all(hear(ann), hear(ben), mapsOfAnn, becomes(ann, swim.Down), isInVain, after(time.Second)), from: "list",
		input: all(isAnswered), to: "joined",
	},
	{
		name:  "J5 a still older member takes its place in turn",
		given: all(hear(ann), hear(ben), mapsOfAnn, becomes(ann, swim.Down), isInVain, after(time.Second)), from: "list",
		input: all(hear(ann), isAnswered), to: "list", outputs: []string{"ask ann"},
	},
	{
		name:  "J5 a node whose only member goes down before its list has arrived does not know its cluster",
		given: all(hear(ann), mapsOfAnn), from: "list", input: all(becomes(ann, swim.Down), after(seedTime)), to: "joined, alone, lost source",
	},
	{
		name:  "J6 missing tags are fetched from the source",
		given: all(hear(ann), lacksTags(ann, true), mapsOfAnn), from: "list", input: all(listFrom(ann)), to: "metadata",
		outputs: []string{"fetch tags from ann"},
	},
	{
		name:  "J6 the last tags end the wait",
		given: all(hear(ann), lacksTags(ann, true), mapsOfAnn, listFrom(ann)), from: "metadata", input: all(lacksTags(ann, false)), to: "joined",
	},
	{
		name:  "J6 a member that appears after the list is not awaited",
		given: all(hear(ann), lacksTags(ann, true), mapsOfAnn, listFrom(ann), lacksTags(ben, true), hear(ben)),
		from:  "metadata", input: all(lacksTags(ann, false)), to: "joined",
	},
	{
		name:  "J6 time does not replace the tags",
		given: all(lacksTagsOfBen), from: "metadata", input: all(fetchEnds, isInVain, after(time.Hour)), to: "metadata",
		outputs: []string{"ask ann for tags", "ask ann for tags"},
	},
	{
		name:  "J6 a slow fetch causes no question",
		given: all(lacksTagsOfBen), from: "metadata", input: all(after(time.Hour)), to: "metadata",
	},
	{
		name:  "J6 a fetch has time to open its stream",
		given: all(lacksTagsOfBen, fetchIsBlocked), from: "metadata",
		input: all(after(syncPatience-time.Millisecond), fetchOpens, after(time.Hour)), to: "metadata",
	},
	{
		name:  "J6 a fetch whose stream does not open does not delay the last question",
		given: all(lacksTagsOfBen, fetchIsBlocked), from: "metadata",
		input: all(after(syncPatience), isAnswered, after(time.Hour)), to: "joined",
		outputs: []string{"ask ann for tags"},
	},
	{
		name:  "J6 the question follows at once if such a fetch fails earlier",
		given: all(lacksTagsOfBen, fetchIsBlocked, after(time.Second)), from: "metadata", input: all(fetchEnds), to: "metadata",
		outputs: []string{"ask ann for tags"},
	},
	{
		name:  "J6 tags that the source lacks too may be on their way",
		given: all(lacksTagsOfBen, fetchEnds, after(syncPatience-time.Millisecond)), from: "metadata", input: all(isAnswered), to: "metadata",
	},
	{
		name:  "J6 they are given up in the end",
		given: all(lacksTagsOfBen, fetchEnds, after(syncPatience)), from: "metadata", input: all(isAnswered), to: "joined",
	},
	{
		name:  "J6 the tags of a member that is down are awaited until the source answers",
		given: all(lacksTagsOfBen, fetchEnds, becomes(ben, swim.Down)), from: "metadata", input: all(isAnswered), to: "joined",
	},
	{
		name:  "J6 a node that loses all members before it has their tags does not know its cluster",
		given: all(lacksTagsOfBen), from: "metadata", input: all(becomes(ben, swim.Down), becomes(ann, swim.Down), after(seedTime)),
		to: "joined, alone, lost source",
	},
	{
		name:  "J7 a node that joins another cluster begins again",
		given: all(after(seedTime), hear(ben)), from: "joined, alone", input: all(restart), to: "maps",
	},
	{
		name:  "J7 an answer from before the restart does not count",
		given: all(hear(ann), mapsOfAnn, restart, mapsOfAnn), from: "list", input: all(isAnswered), to: "list",
	},
	{
		name:  "J8 a member that was joining too and is down now proves nothing",
		given: all(ownCopy, silentSeeds, hear(ann), copied(Copy{From: ann})), from: "maps", input: all(becomes(ann, swim.Down), after(seedTime)),
		to: "joined, alone, silent seeds",
	},
	{
		name: "J8 a strict proof counts at once",
		cfg:  strict, given: all(silentSeeds), from: "maps", input: all(refusingSeeds), to: "joined, alone",
	},
	{
		name:  "J8 a seed whose fellows refuse waits for a call",
		given: all(refusingSeeds, after(seedTime-time.Millisecond)), from: "joined, alone, awaits a call",
		input: all(after(time.Millisecond)), to: "joined, alone",
	},
	{
		name:  "J8 time proves nothing beside a silent seed",
		given: all(ownCopy, silentSeeds), from: "maps", input: all(after(time.Hour)), to: "joined, alone, silent seeds",
	},
	{
		name:  "J8 the wait for a call begins when the network works",
		given: all(ownCopy, silentSeeds, after(time.Hour), refusingSeeds, after(callTime-time.Millisecond)), from: "joined, alone, awaits a call",
		input: all(after(time.Millisecond)), to: "joined, alone",
	},
	{
		name:  "J8 a founder need not catch up with a younger member",
		given: all(refusingSeeds, after(seedTime)), from: "joined, alone", input: all(hear(ben)), to: "joined, alone",
	},
	{
		name:  "J8 a founder catches up with an older member",
		given: all(refusingSeeds, after(seedTime)), from: "joined, alone", input: all(hear(ann)), to: "joined, alone, catching up",
	},
	{
		name:  "J8 a node without proof catches up with any member",
		given: all(refusingSeeds), from: "joined, alone, awaits a call", input: all(hear(ben)), to: "joined, alone, catching up",
	},
	{
		name:  "J8 a node that is cut off later still knows its cluster",
		given: all(silentSeeds, hear(ann), listFrom(ann), mapsOfAnn), from: "joined",
		input: all(becomes(ann, swim.Down), after(time.Hour), hear(ann)), to: "joined, alone",
		outputs: []string{"copy ann again"},
	},
	{
		name:  "J9 catching up needs the list and the tags too",
		given: all(refusingSeeds, hear(ben), lacksTags(ben, true), mapsOfBen, listFrom(ben)), from: "joined, catching up",
		input: all(lacksTags(ben, false)), to: "joined",
	},
	{
		name:  "J9 a node asks for the maps ever more rarely",
		given: all(refusingSeeds, hear(ben)), from: "joined, alone, catching up", input: all(after(2 * time.Second)), to: "joined, alone, catching up",
		outputs: slices.Repeat([]string{"copy ben again"}, 6),
	},
	{
		name:  "J9 a node that loses its only source no longer knows its cluster",
		given: all(ownCopy, silentSeeds, after(seedTime), hear(ben)), from: "joined, alone, catching up",
		input: all(becomes(ben, swim.Down)), to: "joined, alone, silent seeds",
	},
	{
		name:  "J8 refusing seeds do not disprove a member that was heard",
		given: all(hear(ann), refusingSeeds, losesSource), from: "joined, alone, lost source",
		input: all(after(time.Hour)), to: "joined, alone, lost source",
	},
	{
		name:  "J8 the removal of a lost source counts for ever",
		given: all(silentSeeds, losesSource), from: "joined, alone, lost source",
		input: all(becomes(ann, swim.Left), forgetsAll), to: "joined, alone",
	},
	{
		name:  "J8 the other members that are down must be removed too",
		given: all(becomes(ben, swim.Down), losesSource), from: "joined, alone, lost source",
		input: all(becomes(ann, swim.Left)), to: "joined, alone, lost source",
	},
	{
		name:  "J8 the seeds decide once a lost source is forgotten",
		given: all(silentSeeds, losesSource), from: "joined, alone, lost source",
		input: all(forgetsAll), to: "joined, alone, silent seeds",
	},
	{
		name:  "J8 a node that has lost its source catches up with any member",
		given: all(hear(ann), refusingSeeds, losesSource), from: "joined, alone, lost source",
		input: all(hear(ben)), to: "joined, alone, catching up",
	},
	{
		name:  "J8 a source that is lost again still counts",
		given: all(losesSource), from: "joined, alone, lost source",
		input: all(hear(ann), becomes(ann, swim.Down)), to: "joined, alone, lost source",
	},
	{
		name: "J8 a node on foca's wire has nothing to catch up with",
		cfg:  Config{IsForeign: true}, given: all(after(seedTime)), from: "joined, alone", input: all(hear(ann)), to: "joined, alone",
	},
	{
		name:  "J9 Join waits for its own seed",
		given: all(hear(ann), listFrom(ann), mapsOfAnn, hear(ben), joins(ben), mapsOfAnn, listFrom(ann)), from: "joined, refreshing",
		input: all(listFrom(ben), mapsOfBen), to: "joined",
	},
	{
		name:  "J9 Join gives up on a seed that sends nothing",
		given: all(hear(ann), listFrom(ann), mapsOfAnn, hear(ben), joins(ben), after(syncPatience-time.Millisecond)), from: "joined, refreshing",
		input: all(after(time.Millisecond)), to: "joined",
	},
	{
		name:  "J10 a member that is only remembered has a round trip to answer",
		given: all(remembered(ann), hear(ben)), from: "maps", input: all(mapsOfLoneBen), to: "maps",
	},
	{
		name:  "J10 a member that is only remembered is not asked, and delays nobody",
		given: all(remembered(ann), hear(ben)), from: "maps", input: all(after(time.Second), mapsOfLoneBen), to: "list",
		outputs: []string{"copy ben again", "ask ben"},
	},
	{
		name:  "J10 members that start together wait for a remembered one as for a seed",
		given: all(remembered(ann), hear(ben), searchFinds(nil), after(seedTime)), from: "maps", input: all(searchFinds(nil)), to: "joined",
		outputs: []string{"search [ben pause]"},
	},
	{
		name:  "J10 a node stops asking for the maps when it has them",
		given: all(remembered(ann), hear(ben), after(time.Second), mapsOfBen, listFrom(ben)), from: "joined",
		input: all(after(time.Minute)), to: "joined",
	},
	{
		name:  "J11 the list and the tags of a member that has joined count during the copy",
		given: all(hear(ann), listFrom(ann)), from: "maps", input: all(copyingAnn), to: "maps, has members",
	},
	{
		name:  "J11 the list of a member that is joining does not count",
		given: all(hear(ann), listFrom(ann)), from: "maps", input: all(copying(Copy{From: ann})), to: "maps",
	},
	{
		name:  "J11 the list of a member that restarted alone beside an older one does not count",
		given: all(hear(ann), hear(ben), listFrom(ben)), from: "maps",
		input: all(copying(Copy{From: ben, HasJoined: true, WasAlone: true})), to: "maps",
	},
	{
		name:  "J11 the list must come from the member that is copied",
		given: all(hear(ann), hear(ben), listFrom(ben), copyingAnn), from: "maps",
		input: all(listFrom(ann)), to: "maps, has members",
	},
	{
		name:  "J11 the tags are awaited",
		given: all(hear(ann), listFrom(ann), lacksTags(ann, true), copyingAnn), from: "maps",
		input: all(lacksTags(ann, false)), to: "maps, has members",
	},
	{
		name:  "J11 a member that joins later does not interrupt the answers",
		given: all(hear(ann), listFrom(ann), copyingAnn), from: "maps, has members",
		input: all(lacksTags(ben, true), hear(ben)), to: "maps, has members",
	},
	{
		name:  "J11 the members of another cluster are awaited anew",
		given: all(hear(ann), listFrom(ann), copyingAnn), from: "maps, has members", input: all(restart), to: "maps",
	},
	{
		name:  "J11 the copy ends as any other",
		given: all(hear(ann), listFrom(ann), copyingAnn), from: "maps, has members", input: all(mapsOfAnn), to: "joined",
	},
}

var plant = flag.Int("plant", 0, "the number of a bug in joiningbugs.txt, if the test is built with these (see .ci/sim)")

func TestTransitions(t *testing.T) {
	mutate.Plant(*plant)
	for _, tr := range transitions {
		t.Run(tr.name, func(t *testing.T) {
			r := newRig(t, tr.cfg)
			r.apply(tr.given...)
			assert.Equal(t, "the state before", r.state(), tr.from)
			r.outputs = nil
			r.apply(tr.input...)
			assert.Equal(t, "the state after", r.state(), tr.to)
			assert.Equal(t, "the outputs", r.outputs, tr.outputs)
		})
	}
}
