package settings

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tagstore"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func (v *validator) services(_ context.Context, p *Plan) (err error) {
	s := v.set
	if err := s.checkServiceSettings(); err != nil {
		return exit.Errorf(exit.Usage, "%w", err)
	}
	if p.offers, err = services.ParseOffers(s.services); err != nil {
		return exit.Errorf(exit.Usage, "%s %w", s.Called("service"), err)
	}
	if err := services.AddChecks(p.offers, s.checks); err != nil {
		return exit.Errorf(exit.Usage, "%s %w", s.Called("check"), err)
	}
	if err := services.AddCheckOptions(p.offers, s.checkOptions); err != nil {
		return exit.Errorf(exit.Usage, "%s %w", s.Called("check-option"), err)
	}
	if p.forwardedPorts, err = parsePorts(s.forwardedPorts); err != nil {
		return exit.Errorf(exit.Usage, "%s %w", s.Called("forwarded-port"), err)
	}
	v.warnOfServices(p)
	return nil
}

// parsePorts reads port numbers. The caller prefixes any error with the setting's name.
func parsePorts(values []string) (all []uint16, err error) {
	for _, value := range values {
		port, err := strconv.ParseUint(input.Trim(value), 10, 16)
		if err != nil || port == 0 {
			return nil, fmt.Errorf("%.80q is not a port from 1 to 65535", value)
		}
		all = append(all, uint16(port))
	}
	return all, nil
}

// warnOfServices warns of services and checks that are valid, but probably not what was meant.
func (v *validator) warnOfServices(p *Plan) {
	p.offers.Warn(p.advertised.Addr(), v.set.Called("check-option"), v.warn)
	for _, value := range v.set.checks {
		first, _, _ := strings.Cut(value, "=")
		for _, part := range splitChecks(value)[1:] {
			name, _, _ := strings.Cut(part, "=")
			if p.offers.Has(name) {
				v.warn("a comma does not separate two health checks, so both are read as one: repeat --check, or use a list in the file",
					"service", input.Trim(first), "unchecked", name)
			}
		}
	}
}

func (s *Settings) checkServiceSettings() error {
	switch {
	case !services.IsCheckTime(s.checkInterval):
		return fmt.Errorf("%s must be from 10ms to 24h, not %v", s.Called("check-interval"), s.checkInterval)
	case s.drainTime < 0 || s.drainTime > 24*time.Hour:
		return fmt.Errorf("%s must be from 0s to 24h, not %v", s.Called("drain-time"), s.drainTime)
	case s.wire.Wire().Foreign() && len(s.services) > 0:
		return fmt.Errorf("%s: packets of foca have no place for services", s.Called("service"))
	case s.wire.Wire().Foreign() && s.drainTime > 0:
		return fmt.Errorf("%s: packets of foca have no place for a drain", s.Called("drain-time"))
	}
	for key := range s.tags {
		if len(s.services) > 0 && servicetag.IsReserved(key) {
			return fmt.Errorf("%s: %w", s.Called("tag"), tagstore.Reserved(key))
		}
	}
	return nil
}

// savedDrain makes the node start drained if a drain was saved.
func (v *validator) savedDrain(_ context.Context, p *Plan) (err error) {
	if v.started != nil {
		return nil
	}
	if path := services.FindDrain(v.set.dataDir); path != "" && p.node.Wire.Foreign() {
		return exit.Errorf(exit.Usage, "%s: packets of foca have no place for the drain in %s: remove that file", v.set.Called("data-dir"), path)
	}
	p.node.Drained, err = services.ReadDrain(v.set.dataDir, v.warn)
	if err != nil {
		return fmt.Errorf("%s: %w", v.set.Called("data-dir"), err)
	}
	return nil
}

// savedServiceDrains finds the services that were drained before the start.
func (v *validator) savedServiceDrains(_ context.Context, p *Plan) (err error) {
	if v.started != nil {
		return nil
	}
	p.drainedServices, err = services.ReadServiceDrains(v.set.dataDir, v.warn)
	if err != nil {
		return fmt.Errorf("%s: %w", v.set.Called("data-dir"), err)
	}
	return nil
}
