package agent

import (
	"context"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
)

const metricsTokenFlag = "metrics-token-file"

// metricsToken reads --metrics-token-file. p.token must already be set.
func (v *validator) metricsToken(_ context.Context, p *plan) (err error) {
	path, called := v.set.metricsTokenFile, v.set.called(metricsTokenFlag)
	switch {
	case path == "":
		return nil
	case v.running != nil && v.running.set.metricsTokenFile == path && safefile.IsStream(path):
		p.metricsToken = v.running.metricsToken
	default:
		if p.metricsToken, err = socket.ReadTokenFile(called, path, v.set.readable); err != nil {
			return err
		}
	}
	if p.admin.Network != "tcp" {
		v.warn(called + " has no effect without --admin http://host:port")
	}
	if err := checkMetricsToken(p.metricsToken, p.token); err != nil {
		return exit.Errorf(exit.Usage, "%s: %w", called, err)
	}
	return nil
}
