package agent

import (
	"fmt"
	"os"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/savedmaps"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/settings"
	"github.com/selkie-go/selkie/internal/escape"
)

// This file follows the saved maps through a start, and tells the user where they come from.

// prepareMapsDir runs after the agent has bound its port, and before the node opens its directory.
func (g *agent) prepareMapsDir(port uint16) error {
	if g.process.DataDir == "" {
		g.warnIfOutdated()
		return nil
	}
	// TODO: Carry the files "standbys" and "listeners" over too. Without them, a former holder serves
	// the label ro, and a dead server is listed until its port has had a listener again.
	former, _ := g.started.DefaultDir() // An agent without a home has saved no maps there.
	err := savedmaps.Prepare(savedmaps.Start{
		DataDir:    g.process.DataDir,
		DefaultDir: former,
		TempDir:    os.TempDir(),
		Cluster:    g.started.Node().Cluster,
		Port:       port,
		Log:        g.log,
	})
	if err != nil {
		return fmt.Errorf("%s: %w; to start without them, run: %s", g.set.Called("data-dir"), err, g.discardCommand())
	}
	return nil
}

// warnIfOutdated warns an agent that returns from a data directory to its default directory.
func (g *agent) warnIfOutdated() {
	if g.mapsDir == "" {
		return
	}
	if successor := savedmaps.Successor(g.mapsDir); successor != "" {
		g.log.Warn("the maps of the default directory may be outdated, because an agent has used --data-dir since", "data_dir", successor)
	}
}

// logRestoredMaps says where the node has loaded maps from, if it has any.
func (g *agent) logRestoredMaps() {
	switch {
	case !g.insight.HasSavedMaps():
	case g.process.DataDir != "":
		g.log.Info("restored the maps", "dir", g.mapsDir)
	default:
		g.log.Info("restored the maps", "dir", g.mapsDir, "to_discard", g.discardCommand())
	}
}

// discardCommand returns the command that discards the maps of the agent's default directory.
func (g *agent) discardCommand() string {
	cluster := g.started.Node().Cluster
	if cluster == settings.DefaultCluster {
		return "selkie map discard"
	}
	return "selkie map discard --cluster=" + escape.Quote(cluster)
}
