package agent

import (
	"context"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
)

const metricsTokenFlag = "metrics-token-file"

// A metricsGuard is the [tokenGuard] for the token that can only read metrics.
type metricsGuard struct{ server *server.Server }

func (m metricsGuard) SetTokens(accepted ...string) { m.server.SetMetricsTokens(accepted...) }

// SetReloadTokens does nothing, because a metrics token never allows a reload.
func (metricsGuard) SetReloadTokens(...string) {}

// metricsToken reads --metrics-token-file. The plan must have its admin token.
func (v *validator) metricsToken(_ context.Context, p *plan) (err error) {
	path, called, running := v.set.metricsTokenFile, v.set.called(metricsTokenFlag), v.running
	switch {
	case path == "":
		return nil
	case running != nil && running.set.metricsTokenFile == path && safefile.IsStream(path):
		p.metricsToken = running.metricsToken
	default:
		if p.metricsToken, err = socket.ReadTokenFile(called, path, v.set.readable); err != nil {
			return err
		}
	}
	if p.admin.Network != "tcp" {
		v.warn(called + " has no effect without --admin http://host:port")
	}
	for _, token := range []string{p.metricsToken.Value, p.metricsToken.Also} {
		if token != "" && (token == p.token.Value || token == p.token.Also) {
			return exit.Errorf(exit.Usage, "%s: the token must differ from the admin token, or it would grant full control", called)
		}
	}
	return nil
}
