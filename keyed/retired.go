package keyed

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file keeps it known which silent hosts a majority has retired (rule T1). The member list
// shows such a host for a day, and cannot tell it from one that serves behind a partition. So the
// members of a table announce the retired hosts, and repeat what the others announce, because the
// hosts that knew the plan may all be gone when the next table is founded.

// maxRetired is how many hosts a member announces as retired. It takes the youngest.
const maxRetired = 64

// retiredComponent returns the name of the component whose mark lists the retired hosts of a table.
func retiredComponent(tableComponent string) string { return "retired-" + tableComponent }

// retiredName returns the word for a member in that mark. A host that returns has another identity,
// so an old announcement does not apply to it.
func retiredName(id selkie.ID) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(id.String())))
}

// announceRetired keeps the announcement up to date until the node is closed. latest returns the
// plan of the table if the member is sure to have that, and otherwise nil.
func (m *member) announceRetired(latest func() *plan.Plan) {
	var component *selkie.Component // Most tables never need it.
	announced := ""
	for {
		changed := m.routesChanged.next()
		names := m.marked.Load().retiredNames(latest())
		if names != announced && component == nil {
			component, _ = m.node.NewComponent(retiredComponent(m.name)) // Without it, a new table may need Node.Remove.
		}
		if names != announced && component != nil && component.SetMark(names) == nil {
			announced = names
		}
		select {
		case <-changed:
		case <-m.ctx.Done():
			return
		}
	}
}

// retiredNames lists the silent hosts that some member announces as retired, or that the latest
// plan lacks. That plan may be nil.
func (all *marks) retiredNames(latest *plan.Plan) string {
	var names []string
	for _, process := range slices.Sorted(maps.Keys(all.ours)) {
		host := all.ours[process]
		if !isSilent(host.Member) {
			continue
		}
		_, isInPlan := latest.Host(process)
		if name := retiredName(host.ID); all.retired[name] || (latest != nil && !isInPlan) {
			names = append(names, name)
		}
	}
	return strings.Join(names[max(0, len(names)-maxRetired):], " ")
}
