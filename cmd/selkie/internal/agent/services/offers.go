package services

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// maxServices limits the services of one agent, because each may be running a health check command.
const maxServices = 256

// An offer is an instance of a service as the settings describe it.
type offer struct {
	name, labels string
	isStandby    bool // Failing its check is a normal state.
	addr         netip.AddrPort
	check        healthcheck.Check // check is zero without --check.
	timing       checkTiming
	failover     time.Duration // A holder gives way after failing for this long. Zero is the default.
	neverMoves   bool          // The option is failover=off.
	startTime    time.Duration // This replaces failover while a job starts its server. It may be zero.
}

// Offers are the instances that the settings describe. The key is NAME for the first instance of a
// service, and NAME:ADDRESS for the others.
type Offers map[string]offer

// Unchecked returns what is announced before any result of the checks.
func (offers Offers) Unchecked() (all []selkie.Service) {
	for _, o := range offers {
		all = append(all, o.first())
	}
	return all
}

// Has reports whether an instance matches target, which is NAME, NAME:PORT or NAME:IP:PORT.
func (offers Offers) Has(target string) bool { return len(instancesOf(offers, target)) > 0 }

// HasOtherCAs reports whether a check trusts other CAs than it does in earlier offers.
func (offers Offers) HasOtherCAs(earlier Offers) bool {
	for key, o := range offers {
		if !o.check.HasSameCAs(earlier[key].check) {
			return true
		}
	}
	return false
}

// Warn warns of offers that are valid, but probably not what was meant. self is the IP address of
// this member, and optionSetting is what the user calls --check-option.
func (offers Offers) Warn(self netip.Addr, optionSetting string, warn func(message string, pairs ...any)) {
	for _, name := range slices.Sorted(maps.Keys(offers)) {
		if at := offers[name].addr; at.Addr().Unmap().IsLoopback() && !self.IsLoopback() {
			warn(loopbackWarning, "service", offers[name].name, "addr", at.String())
		}
		if why := offers[name].whyNoStartTime(); why != "" {
			warn(fmt.Sprintf("%s %s.start-time has no effect %s", optionSetting, name, why))
		}
	}
}

// first returns what is announced before any result of the check.
func (o offer) first() selkie.Service {
	s := selkie.Service{Name: o.name, Addr: o.addr, Labels: o.labels}
	if o.check != (healthcheck.Check{}) {
		s.Failure = notChecked
	}
	return s
}

const loopbackWarning = "other machines cannot reach a service at a loopback address: give only its port, to use the address of this member"

// ParseOffers parses the values of --service. The caller prefixes any error with the setting's
// name.
func ParseOffers(values []string) (Offers, error) {
	if len(values) > maxServices {
		return nil, fmt.Errorf("has more than %d services", maxServices)
	}
	offers := make(Offers)
	for _, value := range values {
		name, text, ok := strings.Cut(value, "=")
		if name = input.Trim(name); !ok || len(value) > 1<<10 {
			return nil, fmt.Errorf("%.80q is not NAME=PORT or NAME=IP:PORT", value)
		}
		name, labels, err := servicetag.SplitLabelled(name)
		if err != nil {
			return nil, err
		}
		addr, err := servicetag.ParseAddr(input.Trim(text))
		if err != nil {
			return nil, fmt.Errorf("%.80q: %w", value, err)
		}
		key := name
		if _, isTaken := offers[name]; isTaken {
			key += ":" + input.Trim(text)
			if len(instancesOf(offers, key)) > 0 {
				return nil, fmt.Errorf("has %s twice", key)
			}
		}
		offers[key] = offer{name: name, labels: labels, addr: addr}
	}
	return offers, nil
}

// instancesOf returns the map keys of the offers that match target, which is NAME, NAME:PORT or
// NAME:IP:PORT.
func instancesOf(offers Offers, target string) (keys []string) {
	name, text, hasAddr := strings.Cut(target, ":")
	addr, _ := servicetag.ParseAddr(text) // A wrong address matches no offer.
	for key, o := range offers {
		if o.name == name && (!hasAddr || keyOf(o.first()) == keyOf(selkie.Service{Name: name, Addr: addr})) {
			keys = append(keys, key)
		}
	}
	return keys
}

// AddChecks applies the values of --check to offers. The caller prefixes any error with the
// setting's name. An error never quotes the target, which may contain a password.
func AddChecks(offers Offers, values []string) error {
	for _, value := range values {
		name, target, ok := strings.Cut(value, "=")
		name = input.Trim(name)
		service, addr, hasAddr := strings.Cut(name, ":")
		if _, badAddr := servicetag.ParseAddr(addr); !ok || servicetag.CheckName(service) != nil || (hasAddr && badAddr != nil) {
			return errors.New("must be NAME=TARGET or NAME:PORT=TARGET, such as web=http://127.0.0.1:8080/healthz")
		}
		keys := instancesOf(offers, name)
		if len(keys) == 0 {
			return fmt.Errorf("is for %.80q, and there is no such service: add it with --service", name)
		}
		if len(keys) > 1 {
			return fmt.Errorf("is for %s, which has several instances: give each its own, as %[1]s:PORT=TARGET", name)
		}
		o := offers[keys[0]]
		if o.check != (healthcheck.Check{}) {
			return fmt.Errorf("has %s twice: a service has one check", name)
		}
		var err error
		if o.check, err = healthcheck.Parse(input.Trim(target)); err != nil {
			return fmt.Errorf("of %s: %w", name, err)
		}
		offers[keys[0]] = o
	}
	return nil
}
