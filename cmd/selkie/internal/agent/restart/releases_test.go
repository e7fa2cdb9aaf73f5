package restart

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestReleasedRestartFileOpens(t *testing.T) {
	for _, sample := range []struct {
		release, soonAfter   string
		webLabels, apiLabels string
	}{
		{release: "0f4ac4ff", soonAfter: "2026-12-29 12:24:50"},
		{release: "78efd21d", soonAfter: "2026-12-31 00:00:22"},
		{release: "5addad0a", soonAfter: "2027-01-01 00:46:45", webLabels: "blue", apiLabels: "green,v2"},
		{release: "f488dd33", soonAfter: "2027-01-01 22:11:13", webLabels: "blue", apiLabels: "green,v2"},
		{release: "10905273", soonAfter: "2027-01-02 13:50:00", webLabels: "blue", apiLabels: "green,v2"},
		{release: "14a4973b", soonAfter: "2027-01-02 23:47:13", webLabels: "blue", apiLabels: "green,v2"},
		{release: "70f9b73d", soonAfter: "2027-01-03 15:31:32", webLabels: "blue", apiLabels: "green,v2"},
		{release: "99780154", soonAfter: "2027-01-05 09:53:35", webLabels: "blue", apiLabels: "green,v2"},
		{release: "a3a61fe9", soonAfter: "2027-01-08 12:20:08", webLabels: "blue", apiLabels: "green,v2"},
		{release: "1988818b", soonAfter: "2027-01-10 10:47:48", webLabels: "blue", apiLabels: "green,v2"},
	} {
		t.Run(sample.release, func(t *testing.T) {
			file := clitest.ReleasedFile(t, sample.release, "restart")
			wantWholeHandover(t, file, clitest.ParseTime(t, sample.soonAfter), sample.webLabels, sample.apiLabels)
		})
	}
}

func wantWholeHandover(t *testing.T, file []byte, now time.Time, webLabels, apiLabels string) {
	dir := filepath.Dir(clitest.PrivateFile(t, "restart", file))
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		h, err := Load(dir)
		assert.Must(t, err)
		// An agent saves these in no particular order.
		slices.SortFunc(h.Configured, func(a, b services.Saved) int { return strings.Compare(b.Name, a.Name) })
		assert.Equal(t, "configured services", h.Configured, []services.Saved{
			{Name: "web", Addr: "0.0.0.0:8080", Labels: webLabels},
			{Name: "db", Addr: "0.0.0.0:5432", Failure: "exit status 1"},
		})
		assert.Equal(t, "registered instances", h.Registered, []services.Saved{
			{Name: "api", Addr: "0.0.0.0:8081", TTLSeconds: 90},
			{Name: "api", Addr: "0.0.0.0:8082", Failure: "warming up", TTLSeconds: 600, Labels: apiLabels},
		})
		for _, saved := range append(h.Configured, h.Registered...) {
			_, ok := saved.Service()
			assert.Equal(t, saved.Addr+" is valid", ok, true)
		}
	})
}

func TestReleasedRestartFileHasItsLease(t *testing.T) {
	for _, sample := range []struct {
		release, soonAfter string
		holder, expires    string
		token              uint64
	}{
		{
			release: "10905273", soonAfter: "2027-01-02 13:50:00",
			holder: "vm:14180:ujkhgur4in secret=ZLTBMHMKKTHCEL5SY5WW",
			token:  1798897780702011, expires: "2027-01-02 13:50:19.829262199",
		},
		{
			release: "14a4973b", soonAfter: "2027-01-02 23:47:13",
			holder: "vm:13607:6cigci3q3o secret=FEMCGSP4V662YOJJLF2I",
			token:  1798933625761338, expires: "2027-01-02 23:47:15.87433089",
		},
		{
			release: "70f9b73d", soonAfter: "2027-01-03 15:31:32",
			holder: "ann:25971:zbbmwyxiw7 secret=TDR3KE24Q26XID5BQIXE",
			token:  1798990283016507, expires: "2027-01-03 15:31:35.215242346",
		},
		{
			release: "99780154", soonAfter: "2027-01-05 09:53:35",
			holder: "ann:13939:ccqfcvcsa5 secret=LKUZZQWHLJAG5POEAWA5",
			token:  1799142805534938, expires: "2027-01-05 09:53:38.220431337",
		},
		{
			release: "a3a61fe9", soonAfter: "2027-01-08 12:20:08",
			holder: "vm:5210:pcgrp6eh2m secret=DQ5EDIQDL4C5ZD2DJJ4N",
			token:  1799410797306655, expires: "2027-01-08 12:20:11.26688643",
		},
		{
			release: "1988818b", soonAfter: "2027-01-10 10:47:48",
			holder: "vm:21859:ldbvr3kkfp secret=RHKLTORKGF5BN7PKKOY5",
			token:  1799578058214174, expires: "2027-01-10 10:47:51.001061623",
		},
	} {
		dir := filepath.Dir(clitest.PrivateFile(t, "restart", clitest.ReleasedFile(t, sample.release, "restart")))
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(clitest.ParseTime(t, sample.soonAfter)))
			h, err := Load(dir)
			assert.Must(t, err)
			assert.Equal(t, "leases of "+sample.release, h.Leased, []leases.Saved{{
				Lease:    "job",
				Holder:   sample.holder,
				Token:    sample.token,
				Expires:  clitest.ParseTime(t, sample.expires),
				Services: []services.Saved{{Name: "primary", Addr: "0.0.0.0:8083"}},
			}})
		})
	}
}
