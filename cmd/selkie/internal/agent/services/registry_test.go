package services

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
)

func withRegistry(t *testing.T, test func(*testing.T, *checkBench, *registry)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		r := newRegistry(b.announcer, b.node.Self().Addr().Addr(), b.log)
		t.Cleanup(r.close)
		test(t, b, r)
	})
}

func TestAnInstanceIsUsableUntilItsTTLEndsAndListedForLonger(t *testing.T) {
	withRegistry(t, func(t *testing.T, b *checkBench, r *registry) {
		assert.Must(t, errors.Join(r.register(web(1, ""), 10*time.Second), r.register(web(2, "warming up"), time.Minute)))
		b.after(9*time.Second, "web:1, web:2 warming up")
		withIP := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:1")}
		assert.Must(t, errors.Join(r.register(withIP, 5*time.Second), r.register(web(2, ""), 2*time.Hour)))
		b.after(5*time.Second-time.Millisecond, "web:1, web:2")
		b.after(time.Millisecond, "web:1 not renewed, web:2")
		assert.Must(t, r.register(web(1, ""), time.Second))
		b.after(0, "web:1, web:2")
		b.after(expiredTime, "web:1 not renewed, web:2")
		b.after(time.Second, "web:2")
		for _, want := range []bool{true, false} {
			wasRegistered, err := r.deregister(web(2, ""))
			assert.Must(t, err)
			assert.Equal(t, "was registered", wasRegistered, want)
			b.after(0, "")
		}
	})
}

func TestAFullRegistryReplacesOnlyExpiredInstances(t *testing.T) {
	withRegistry(t, func(t *testing.T, b *checkBench, r *registry) {
		for port := range uint16(maxInstances) {
			assert.Must(t, r.register(web(1+port, ""), time.Minute+time.Duration(port)*time.Second))
		}
		clitest.WantError(t, "one more", r.register(web(9000, ""), time.Hour), "256 instances already")
		assert.Must(t, r.register(web(2, ""), time.Hour))
		time.Sleep(time.Minute + time.Second/2)
		assert.Must(t, r.register(web(9000, ""), time.Hour))
		clitest.WantError(t, "another", r.register(web(9001, ""), time.Hour), "256 instances already")
		all := nodetest.Usable(b.node, "web")
		assert.Equal(t, "count, first and last", []int{len(all), int(all[0].Port()), int(all[len(all)-1].Port())}, []int{maxInstances, 2, 9000})
	})
}

func TestRegistrationsChangeNeitherTheSettingsNorFullTags(t *testing.T) {
	withRegistry(t, func(t *testing.T, b *checkBench, r *registry) {
		assert.Must(t, errors.Join(b.set(time.Second, "web=10.0.0.1:1", ""), r.register(web(2, ""), time.Minute)))
		clitest.WantError(t, "register", r.register(web(1, "broken"), time.Minute), "belongs to")
		_, err := r.deregister(web(1, ""))
		clitest.WantError(t, "deregister", err, "belongs to")
		for size := selkie.MaxMetadata; b.node.SetTag("large", strings.Repeat("x", size)) != nil; {
			size--
		}
		clitest.WantError(t, "full tags", r.register(web(3, ""), time.Hour), "name and tags take")
		b.after(0, "web:1, web:2")
		b.after(time.Minute, "web:1") // the failure does not fit, but the instance must not stay usable
	})
}

func TestTheDrainOfAServiceCoversLaterInstancesAndSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	withRegistry(t, func(t *testing.T, b *checkBench, r *registry) {
		d := &serviceDrainer{announcer: b.announcer, file: newDrainFile(dir), recheck: b.recheckNamed, log: b.log}
		savedDrains := func() map[string]string {
			drains, err := ReadServiceDrains(dir, b.log.Warn)
			assert.Must(t, err)
			return drains
		}
		assert.Must(t, b.set(time.Hour, "db=5 web=1", "db=exec=db web=exec=web"))
		b.after(time.Second, "db:5, web:1")
		_, err := d.drain("wbe", "")
		clitest.WantError(t, "a typo", err, "no configured or registered service wbe")
		_, err = d.drain("web", "deploy")
		assert.Must(t, errors.Join(err, r.register(web(2, ""), time.Hour)))
		b.after(0, "db:5, web:1 "+servicetag.DrainFailure("deploy")+", web:2 drained: deploy")
		assert.Equal(t, "saved drains", savedDrains(), map[string]string{"web": "deploy"})

		b.failWith("timeout")
		_, err = d.resume("web")
		assert.Must(t, err)
		b.after(0, "db:5, web:1 not checked yet, web:2")
		assert.Equal(t, "saved drains", len(savedDrains()), 0)
	})
}

func TestLongFailuresAreShortenedBeforeAServiceIsWithdrawn(t *testing.T) {
	withRegistry(t, func(t *testing.T, b *checkBench, r *registry) {
		name := strings.Repeat("x", servicetag.MaxName)
		for port := range uint16(maxInstances) {
			assert.Must(t, r.register(selkie.Service{Name: name, Addr: web(1+port, "").Addr}, time.Hour))
		}
		assert.Must(t, b.announcer.drain(name, strings.Repeat("y", servicetag.MaxReason)))
		assert.Equal(t, "listed instances", len(slices.Collect(b.node.Self().Services())), maxInstances)
		assert.Equal(t, "usable instances", len(nodetest.Usable(b.node, name)), 0)
	})
}

func web(port uint16, failure string) selkie.Service {
	return selkie.Service{Name: "web", Addr: netip.AddrPortFrom(netip.Addr{}, port), Failure: failure}
}
