package sim

import (
	"fmt"
	"strings"
)

// String returns the plan as text. The first line describes the cluster, the second the
// settings that differ from the profile. Each fault has a line of its own.
func (p Plan) String() string {
	var b strings.Builder
	usual := p.usual()
	fmt.Fprintf(&b, "seed %d  profile %s  nodes %d  form %v  for %v", p.Seed, p.profile().Name, p.Nodes, p.Form, p.For)
	if p.Wire != WirePlain {
		fmt.Fprintf(&b, "  wire %v", p.Wire)
	}
	if p.Ported {
		b.WriteString("  ported")
	}
	if p.Healed != nil {
		fmt.Fprintf(&b, "  healed %v", p.Healed)
	}
	if changed := unusual(p.Config, usual); len(changed) > 0 {
		fmt.Fprintf(&b, "\nconfig  %s", strings.Join(changed, "  "))
	}
	if p.Late != nil {
		fmt.Fprintf(&b, "\nlate    %v", p.Late)
	}
	for i := range p.Faults {
		f := &p.Faults[i]
		fmt.Fprintf(&b, "\n%-8s %v", f.Name, f)
		if f.Link != nil {
			writeAll(&b, unusual(*f.Link, usual))
		}
		if f.Config != nil {
			writeAll(&b, unusual(*f.Config, usual))
		}
	}
	b.WriteByte('\n')
	return b.String()
}

func writeAll(b *strings.Builder, words []string) {
	for _, word := range words {
		fmt.Fprintf(b, "  %s", word)
	}
}
