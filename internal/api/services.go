package api

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// The TTL of an instance must be within these limits.
const (
	MinTTL = time.Second
	MaxTTL = 24 * time.Hour
)

// A RegisterRequest adds or renews an instance of a service.
type RegisterRequest struct {
	Service    string  `json:"service"`
	Addr       string  `json:"addr"` // Addr is PORT or IP:PORT.
	TTLSeconds float64 `json:"ttl_seconds"`
	Failure    string  `json:"failure,omitempty"`
	Labels     string  `json:"labels,omitempty"` // The labels are separated by commas.
}

// A Registered answers a RegisterRequest with the address that other members see.
type Registered struct {
	Addr netip.AddrPort `json:"addr"`
}

// A DeregisterRequest removes an instance. It may have the other fields of a RegisterRequest, which
// are ignored.
type DeregisterRequest RegisterRequest

// A DrainServiceRequest drains one service of the agent that gets it.
type DrainServiceRequest struct {
	Service string `json:"service"`
	Reason  string `json:"reason"`
}

// A ResumeServiceRequest ends the drain of one service.
type ResumeServiceRequest struct {
	Service string `json:"service"`
}

// A Changed answers a DeregisterRequest or a ResumeServiceRequest. It is false if there was nothing
// to do.
type Changed struct {
	Changed bool `json:"changed"`
}

func (r *RegisterRequest) check(f *fields) error {
	// Other registries accept a health check here. Reject unknown fields, so that one is not
	// silently ignored.
	if err := cmp.Or(f.onlyKnown(), f.requireInstance(&r.Service, &r.Addr), f.require("ttl_seconds")); err != nil {
		return err
	}
	if r.TTLSeconds < MinTTL.Seconds() || r.TTLSeconds > MaxTTL.Seconds() {
		return fmt.Errorf("ttl_seconds must be from %v to %v", MinTTL.Seconds(), MaxTTL.Seconds())
	}
	return servicetag.CheckLabels(r.Service, r.Labels)
}

func (r *DeregisterRequest) check(f *fields) error {
	return cmp.Or(f.onlyKnown(), f.requireInstance(&r.Service, &r.Addr))
}

func (r *DrainServiceRequest) check(f *fields) error {
	return cmp.Or(f.onlyKnown(), f.requireService(&r.Service))
}

func (r *ResumeServiceRequest) check(f *fields) error {
	return cmp.Or(f.onlyKnown(), f.requireService(&r.Service))
}

func (f *fields) onlyKnown() error {
	if f.unknown == "" {
		return nil
	}
	return fmt.Errorf("%s is not known: the fields are %s", f.unknown, strings.Join(f.names, ", "))
}

func (f *fields) requireService(name *string) error {
	if err := f.requireWord("service", name); err != nil {
		return err
	}
	if err := servicetag.CheckName(*name); err != nil {
		return fmt.Errorf("service: %w", err)
	}
	return nil
}

func (f *fields) requireInstance(name, addr *string) error {
	if err := cmp.Or(f.requireService(name), f.requireWord("addr", addr)); err != nil {
		return err
	}
	if _, err := servicetag.ParseAddr(*addr); err != nil {
		return fmt.Errorf("addr: %w", err)
	}
	return nil
}
