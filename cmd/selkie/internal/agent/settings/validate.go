package settings

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/history"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/keyring"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/seeds"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/sealed"
)

// A validator makes the plan for some settings. Start, reload and --check-config share it. It reads
// files and looks up names, but changes nothing. Warnings go to the log.
type validator struct {
	set     *Settings
	log     *slog.Logger
	machine localaddr.Machine
	isAhead bool     // No start follows, because this is a reload or --check-config.
	warned  warnings // warned has the warnings that were logged.

	rehearsalLog *slog.Logger // rehearsalLog gets the warnings of the trial node, and is nil if a real node logs them.

	started, running *Plan // These are the plan of the start and the plan in force. They are set only at a reload.
}

func newValidator(set *Settings, log *slog.Logger) *validator {
	return &validator{set: set, log: log, machine: localaddr.This()}
}

// warn logs a warning with pairs of keys and values, and keeps it for the answer to a reload.
func (v *validator) warn(message string, pairs ...any) {
	v.log.Warn(message, pairs...)
	separator := ": "
	for i := 0; i+1 < len(pairs); i += 2 {
		message += fmt.Sprintf("%s%v=%v", separator, pairs[i], pairs[i+1])
		separator = " "
	}
	v.warned.warn("%s", message)
}

// Validate returns the plan for a start, or the first reason why the agent cannot start. It logs
// the warnings.
func (s *Settings) Validate(ctx context.Context, log *slog.Logger) (*Plan, error) {
	source := s.keySource()
	v := newValidator(s, log)
	p, err := v.validate(ctx)
	if err != nil {
		return nil, err
	}
	p.keySource = source
	p.shown = p.shownWarnings(v.warned)
	return p, nil
}

// validate returns the plan, or the first reason why an agent cannot start.
func (v *validator) validate(ctx context.Context) (*Plan, error) {
	s := v.set
	for _, warning := range s.warnings {
		v.warn(warning)
	}
	unknown := unknownVariables(os.Environ())
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		if meant := unknown[name]; meant != "" {
			v.warn("no setting has this variable", "variable", name, "meant", meant)
		} else {
			v.warn("no setting has this variable", "variable", name)
		}
	}
	p := &Plan{set: s, node: selkie.Config{
		Advertise: input.Trim(s.advertise), Wire: s.wire.Wire(), Name: s.name, Tags: s.tags, DataDir: s.dataDir,
		Insecure: s.insecure,
	}}
	p.hidesCommands = v.hidesCommands()
	if !p.node.Wire.Foreign() {
		p.node.Cluster = s.cluster
	}
	steps := []func(context.Context, *Plan) error{
		v.addresses, v.protocol, v.seeds, v.warnOfLoopback, v.leases, v.services, v.dns, v.admin, v.lesserTokens, v.hooks,
		v.keys, v.certificates, v.savedDrain, v.savedServiceDrains, v.focaOnLoopback, v.rehearse, v.warnOfIdleSettings,
	}
	for _, step := range steps {
		if err := step(ctx, p); err != nil {
			return nil, err
		}
	}
	if err := history.Check(s.dataDir); err != nil {
		return nil, err
	}
	return p, nil
}

// addresses resolves --bind and --advertise. A reload keeps an address whose setting is unchanged,
// so that a failing name server cannot hold up a new encryption key.
func (v *validator) addresses(ctx context.Context, p *Plan) (err error) {
	s, before := v.set, v.started
	sameBind := before != nil && before.set.bind == s.bind
	if sameBind {
		p.bind = before.bind
	} else if p.bind, err = v.machine.Bind(ctx, s.bind); err != nil {
		return s.addressError("bind", err)
	}
	if err := s.checkNetwork(p.bind); err != nil {
		return err
	}
	p.node.Bind = p.bind.String()
	p.advertised = p.bind
	if p.bind.Port() == 0 {
		p.advertised = netip.AddrPortFrom(p.bind.Addr(), input.DefaultPort) // The system will choose the real port.
	}
	switch {
	case sameBind && before.set.advertise == s.advertise:
		p.advertised = before.advertised
	case p.node.Advertise != "":
		found, err := v.machine.Advertise(ctx, s.advertise, p.advertised)
		if err != nil {
			return s.addressError("advertise", err)
		}
		p.advertised = found[0]
	}
	return nil
}

// addressError gives an error its exit code. If the address may appear later, a restart can help.
// That includes an unknown name, because interfaces and hosts are often created while the agent
// starts.
func (s *Settings) addressError(flag string, err error) error {
	_, isAbsent := errors.AsType[localaddr.Absent](err)
	_, isUnknown := errors.AsType[*localaddr.Unknown](err)
	code := exit.Usage
	if isAbsent || isUnknown {
		code = exit.Failed
	}
	return exit.Errorf(code, "%s %w", s.Called(flag), err)
}

func (s *Settings) checkNetwork(bind netip.AddrPort) error {
	if err := s.checkTransport(); err != nil {
		return err
	}
	foca := s.wire.Wire().Foreign()
	isExposed := !bind.Addr().IsLoopback() && !s.insecure && s.keyFile == "" && !s.transport.isTLS()
	nearbyKey := filepath.Join(filepath.Dir(s.config), filepath.Base(systemd.KeyFile))
	switch {
	case s.insecure && s.isPackaged && isUnitCredential(s.keyFile):
		return exit.Errorf(exit.Usage, "%s contradicts the key in %s: remove one of them", s.Called("insecure"), systemd.KeyFile)
	case s.insecure && s.keyFile != "":
		return exit.Errorf(exit.Usage, "--insecure and --key-file contradict each other: packets are encrypted, or they are not")
	case foca && s.keyFile != "":
		return exit.Errorf(exit.Usage, "--key-file: packets of foca cannot be encrypted")
	case !bind.Addr().IsLoopback() && !s.insecure && foca:
		return exit.Errorf(exit.Usage, "--bind %v is not a loopback address, and packets of foca cannot be encrypted: add --insecure if you trust every machine on that network", bind)
	case isExposed && s.isPackaged:
		return exit.Errorf(exit.Usage, "there is no key in %s: copy that of your cluster there, create the first one with 'selkie keygen %[1]s', or set key-file or the TLS settings", systemd.KeyFile)
	case isExposed && s.config != "" && safefile.Exists(nearbyKey):
		return exit.Errorf(exit.Usage, "--bind %v needs a key, and an agent that is run by hand does not read %s by itself: start the service with 'systemctl start selkie', or add --key-file %[2]s", bind, nearbyKey)
	case isExposed:
		return exit.Errorf(exit.Usage, "--bind %v is not a loopback address, and packets are not encrypted without a key: make one with 'selkie keygen FILE', give it to every member, and name it with --key-file, or add --insecure if you trust every machine on that network", bind)
	case bind.Addr().IsUnspecified() && input.Trim(s.advertise) == "":
		return exit.Errorf(exit.Usage, "--bind %v is all addresses of this machine: name the one that others reach with --advertise", bind)
	case s.leaveTimeout < time.Millisecond || s.leaveTimeout > 24*time.Hour:
		return exit.Errorf(exit.Usage, "%s must be from 1ms to 24h, not %v", s.Called("leave-timeout"), s.leaveTimeout)
	case foca && s.given["cluster"] != "":
		return exit.Errorf(exit.Usage, "--cluster %q: packets of foca name no cluster", s.cluster)
	case foca && (s.name != "" || len(s.tags) > 0):
		return exit.Errorf(exit.Usage, "--name and --tag: packets of foca have no place for them")
	}
	return nil
}

// focaOnLoopback fails unless the operator trusts the other users of the machine. It follows the
// steps that refuse settings which foca lacks, because no flag helps against those.
func (v *validator) focaOnLoopback(_ context.Context, p *Plan) error {
	if p.node.Wire.Foreign() && !v.set.insecure {
		return exit.Errorf(exit.Usage, "other users of this machine can reach %v, and packets of foca cannot be encrypted: add --insecure if you trust every user", p.bind)
	}
	return nil
}

// usesUserKey reports whether the node of a valid plan takes the key of its user.
func (p *Plan) usesUserKey() bool {
	return !p.set.insecure && p.set.keyFile == "" && !p.set.transport.isTLS()
}

func (v *validator) protocol(_ context.Context, p *Plan) (err error) {
	p.node.Protocol, err = v.set.protocol()
	return err
}

// seeds reads --join and its seed files. A missing or malformed file is not fatal, because the
// agent keeps rereading it.
func (v *validator) seeds(ctx context.Context, p *Plan) error {
	j, err := seeds.Parse(v.set.join, v.log)
	if err != nil {
		return exit.Errorf(exit.Usage, "%s %w", v.set.Called("join"), err)
	}
	if err := j.Impossible.Err(); err != nil {
		v.warn("a seed of --join will not be found", "error", err)
	}
	p.node.Seeds = j.Seeds
	p.node.Sources = j.Sources
	if p.hidesCommands {
		for i, source := range j.Sources {
			p.node.Sources[i] = seeds.WithoutCommand(source, v.log)
		}
	}
	p.listed = make(map[string][]string)
	p.node.StrictBootstrap = v.set.strictBootstrap
	if v.set.strictBootstrap && len(v.set.join) == 0 {
		v.warn("with --strict-bootstrap and without --join, the agent is not ready until a running cluster contacts it")
	}
	for _, path := range j.Files {
		if safefile.IsStream(path) {
			continue
		}
		found, err := seeds.ReadFile(ctx, path)
		if err != nil && v.isAhead { // At a start, the source itself logs the error.
			v.warn("some seeds are skipped", "name", "file="+path, "error", err)
		}
		if err != nil && len(found) == 0 && v.running != nil {
			found = v.running.listed[path] // The node keeps the previous seeds too.
		}
		p.listed[path] = found
	}
	return nil
}

func (v *validator) keys(_ context.Context, p *Plan) (err error) {
	if v.set.keyFile == "" {
		return nil
	}
	p.keys, err = openKeyFile(v.set.keyFile, v.set.readable)
	if err != nil {
		return err
	}
	if v.running == nil {
		p.keys, err = p.keys.WithoutEarlierDrops(v.set.dataDir, v.warn)
	}
	if err != nil {
		return exit.Errorf(exit.Usage, "--key-file: %w", err)
	}
	p.node.Keys, _ = p.keys.Accepted(time.Now())
	return nil
}

// openKeyFile reads the file of --key-file. Its path becomes absolute.
func openKeyFile(path string, readable bool) (*keyring.File, error) {
	whole, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	file, err := keyring.ReadFile(whole, readable)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "--key-file: %w", err)
	}
	return file, nil
}

// rehearse starts a trial node on an in-memory network, so that the library validates the settings
// and its rules need not be repeated here.
func (v *validator) rehearse(ctx context.Context, p *Plan) error {
	// The trial node uses another port, or the real node would have to take a later generation than
	// it.
	at := netip.AddrPortFrom(p.advertised.Addr(), p.advertised.Port()%1000+1)
	conn, err := mem.NewNetwork().Listen(at)
	if err != nil {
		return err
	}
	cfg := p.node
	if cfg.Transport, err = v.rehearseTransport(conn, p); err != nil {
		return err
	}
	if p.usesUserKey() { // A node in memory takes none by itself, and a key needs room in each packet.
		cfg.Keys = []selkie.Key{selkie.NewKey()}
	}
	cfg.Advertise = ""
	cfg.DataDir = ""
	cfg.Seeds = nil
	cfg.Sources = nil
	cfg.Log = v.rehearsalLog
	node, err := selkie.Start(ctx, cfg)
	if err == nil {
		return errors.Join(v.rehearseOffers(node, p), node.Close())
	}
	if _, isProtocol := errors.AsType[*swim.ConfigError](err); isProtocol || errors.Is(err, sealed.ErrFIPSOnly) {
		return v.set.Rephrase(err)
	}
	return v.set.Rephrase(errors.New(strings.ReplaceAll(err.Error(), at.String(), p.advertised.String())))
}

// rehearseOffers fails if the services and the tags together exceed the metadata size limit.
func (v *validator) rehearseOffers(node *selkie.Node, p *Plan) error {
	if len(p.offers) == 0 {
		return nil
	}
	if err := node.SetServices(p.offers.Unchecked()); err != nil {
		return exit.Errorf(exit.Usage, "%s: %w", v.set.Called("service"), v.set.Rephrase(err))
	}
	return nil
}
