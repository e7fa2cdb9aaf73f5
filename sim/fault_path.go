package sim

import "fmt"

// impairBy applies the link of a fault.
func (w *World) impairBy(f *Fault) []*Impairment {
	if f.Link == nil {
		return nil
	}
	return []*Impairment{w.Impair(f.Name, f.Nodes, f.To, *f.Link)}
}

// partitionBy separates the groups of a fault.
func (w *World) partitionBy(f *Fault) []*Impairment { return w.Partition(f.Groups...).cuts }

// ringBy cuts all paths of each node, except those to its next neighbours on both sides.
func (w *World) ringBy(f *Fault) []*Impairment {
	nodes := f.Nodes
	if nodes == nil {
		nodes = nodeRange(0, len(w.nodes))
	}
	var cuts []*Impairment
	for i, from := range nodes {
		var far Set
		for j, to := range nodes {
			apart := max(i-j, j-i)
			if min(apart, len(nodes)-apart) > int(max(f.Amount, 1)) {
				far = append(far, to)
			}
		}
		if far != nil {
			cuts = append(cuts, w.Impair(fmt.Sprint(f.Name, i), Nodes(from), far, Link{Cut: true}))
		}
	}
	return cuts
}
