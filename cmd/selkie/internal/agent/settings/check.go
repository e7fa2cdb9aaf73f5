package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/spf13/pflag"
)

// Check returns the error with which an agent would fail to start, but ignores ports, sockets and
// directories that another agent is using. It changes nothing, and writes warnings to w.
func Check(ctx context.Context, flags *pflag.FlagSet, w io.Writer) error {
	set, err := Load(flags)
	if err != nil {
		return err
	}
	v := newValidator(set, set.Logger(w, slog.LevelWarn))
	v.rehearsalLog = slog.New(rehearsalHandler{v.log.Handler()})
	p, err := v.validateAhead(ctx)
	if err != nil {
		return err
	}
	return v.foreseeStart(ctx, p)
}

// validateAhead validates the settings for a reload or for --check-config. It also predicts the
// errors that a start would get from opening its sockets and its directory, unless the running
// agent has them open already.
func (v *validator) validateAhead(ctx context.Context) (*Plan, error) {
	v.isAhead = true
	p, err := v.validate(ctx)
	if err != nil {
		return nil, err
	}
	open := cmp.Or(v.started, &Plan{})
	if p.bind != open.bind && !v.canBind(p.bind.Addr()) {
		return nil, fmt.Errorf("%s %v: no interface of this machine has the address", v.set.Called("bind"), p.bind)
	}
	if p.dns.IsValid() && p.dns != open.dns && !v.canBind(p.dns.Addr()) {
		return nil, fmt.Errorf("%s %v: no interface of this machine has the address", v.set.Called("dns"), p.dns)
	}
	if err := v.foreseePorts(p, open); err != nil {
		return nil, err
	}
	if p.admin != open.admin || p.bind != open.bind {
		if err := v.foreseeAdmin(ctx, p); err != nil {
			return nil, fmt.Errorf("%s: %w", v.set.Called("admin"), err)
		}
	}
	if dir := p.node.DataDir; dir != "" && dir != open.node.DataDir {
		if err := foreseeDataDir(dir); err != nil {
			return nil, fmt.Errorf("%s: %w", v.set.Called("data-dir"), err)
		}
	}
	if dir := p.group.Dir; dir != "" && dir != open.group.Dir {
		if err := durable.CheckDir(dir); err != nil {
			return nil, fmt.Errorf("%s: %w", v.set.Called("data-dir"), err)
		}
	}
	return p, nil
}

// canBind reports whether a socket can bind to ip. Linux can be configured to allow non-local
// addresses.
func (v *validator) canBind(ip netip.Addr) bool {
	family := "ipv6"
	if ip.Is4() {
		family = "ipv4"
	}
	anywhere, _ := os.ReadFile("/proc/sys/net/" + family + "/ip_nonlocal_bind") // Only Linux has this file.
	return v.machine.Has(ip) || strings.HasPrefix(string(anywhere), "1")
}

func (v *validator) foreseeAdmin(ctx context.Context, p *Plan) error {
	switch p.admin.Network {
	case "tcp":
		return v.foreseeHTTP(ctx, p)
	case "unix":
		dir := filepath.Dir(p.admin.Addr)
		switch _, err := os.Stat(dir); {
		case err != nil && dir == socket.ServiceDir():
			return nil // systemd creates this directory at the start.
		case err != nil:
			return err
		}
		return durable.CheckDir(dir)
	}
	return nil
}

func (v *validator) foreseeHTTP(ctx context.Context, p *Plan) error {
	a, err := input.Split(p.admin.Addr, 0)
	if err != nil {
		return err
	}
	ip := netip.IPv6Unspecified()
	if a.Host != "" {
		ips, err := v.machine.Lookup(ctx, a.Host)
		if err != nil {
			return err
		}
		ip = localaddr.OfFamily(ips, netip.Addr{})[0] // net.Listen makes the same choice.
	}
	node := p.bind.Addr()
	overlaps := ip == node || ip.IsUnspecified() || (node.IsUnspecified() && node.Is4() == ip.Is4())
	switch {
	case !v.canBind(ip):
		return fmt.Errorf("no interface of this machine has the address %v", ip)
	case overlaps && a.Port != 0 && a.Port == p.bind.Port() && !p.node.Wire.Foreign():
		return fmt.Errorf("members use TCP at %v: choose another port", p.bind)
	}
	return v.foreseePort(p, netip.AddrPortFrom(ip, a.Port))
}

func foreseeDataDir(dir string) error {
	if err := durable.CheckDir(dir); err != nil {
		return err
	}
	_, err := durable.Load(filepath.Join(dir, statefile.Name))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, durable.ErrDamaged) {
		return nil // The agent starts without a state.
	}
	return err
}
