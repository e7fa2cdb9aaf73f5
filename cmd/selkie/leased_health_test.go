package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/doctor"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

func leasedWeb(labels, failure string) selkie.Service {
	s := labelledWeb(80, labels, failure)
	s.Token = 7
	return s
}

// startOffering starts a member for each list of services, in a zone of its own. It returns the
// first.
func startOffering(t *testing.T, lists ...[]selkie.Service) *subject {
	t.Helper()
	network := mem.NewNetwork()
	nodes := []*selkie.Node{nodetest.Start(t, network, "10.0.0.1:1")}
	for len(nodes) < len(lists) {
		addr := fmt.Sprintf("10.0.0.%d:1", len(nodes)+1)
		nodes = append(nodes, nodetest.Start(t, network, addr, nodetest.Seeds("10.0.0.1:1")))
	}
	for i, node := range nodes {
		assert.Must(t, node.SetTags(map[string]string{"zone": fmt.Sprint("zone-", i)}))
		assert.Must(t, node.SetServices(lists[i]))
	}
	<-time.After(10 * time.Second)
	return &subject{t: t, node: nodes[0], api: server.New(nodes[0], server.Config{})}
}

// judgements returns the health, and the doctor's findings about services.
func (s *subject) judgements() (health explain.Health, findings []doctor.Finding) {
	s.t.Helper()
	_, body := answerOf(s.api, "/api/v1/health")
	assert.Must(s.t, json.Unmarshal([]byte(body), &health))
	_, out, _ := s.runWith("", "doctor", "-o", "json")
	assert.Must(s.t, json.Unmarshal([]byte(out), &findings))
	return health, slices.DeleteFunc(findings, func(f doctor.Finding) bool { return f.Check != "services" })
}

func TestHealthAndDoctorCountAReplicaForItsLabelAlone(t *testing.T) {
	t.Parallel()
	type offers = []selkie.Service
	primary := leasedWeb("rw", "")
	standby := labelledWeb(80, "rw", "")
	replica := labelledWeb(81, "ro", "")
	idleReplica := labelledWeb(81, "ro", "standby: timeout")
	blue := labelledWeb(80, "blue,live", "")
	green := labelledWeb(81, "green", "")
	stoppedBlue := labelledWeb(81, "blue", "connection refused")
	for name, c := range map[string]struct {
		holder, other offers
		level         concern.Level
	}{
		"replica":                  {offers{primary}, offers{replica}, concern.OK},
		"checks choose the roles":  {offers{primary, idleReplica}, offers{replica}, concern.OK},
		"another replica fails":    {offers{primary}, offers{replica, labelledWeb(82, "ro", "timeout")}, concern.Warning},
		"no lease":                 {offers{standby}, offers{replica}, concern.OK},
		"no usable replica":        {offers{primary}, offers{idleReplica}, concern.OK},
		"replica on the holder":    {offers{primary, replica}, offers{replica}, concern.OK},
		"same labels":              {offers{primary}, offers{standby}, concern.OK},
		"only zones":               {offers{leasedWeb("", "")}, offers{labelledWeb(80, "", "")}, concern.OK},
		"blue-green":               {offers{leasedWeb("blue,live", ""), green}, offers{blue, green}, concern.OK},
		"blue has stopped":         {offers{leasedWeb("green,live", ""), stoppedBlue}, offers{labelledWeb(80, "green,live", ""), stoppedBlue}, concern.Warning},
		"drained holder":           {offers{leasedWeb("rw", "drained")}, offers{standby}, concern.Outage},
		"only the replica works":   {offers{leasedWeb("rw", "timeout")}, offers{replica}, concern.Outage},
		"failing holder":           {offers{leasedWeb("rw", "timeout")}, offers{standby}, concern.Outage},
		"holder that partly fails": {offers{leasedWeb("rw", "timeout"), replica}, offers{standby}, concern.Warning},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				health, findings := startOffering(t, c.holder, c.other).judgements()
				assert.Equal(t, "the level", health.Level, c.level)
				for _, said := range []string{fmt.Sprint(health), fmt.Sprint(findings)} {
					for _, wrong := range []string{"ro.web has no", "hidden"} {
						assert.Equal(t, wrong+" in "+said, strings.Contains(said, wrong), false)
					}
				}
			})
		})
	}
}

func TestHealthAndDoctorNameALabelThatOnlyStandbysHave(t *testing.T) {
	t.Parallel()
	restarted := labelledWeb(80, "rw", "")
	restarted.LeaseLabels = "rw"
	for name, standby := range map[string]selkie.Service{
		"its job waits":           labelledWeb(80, "rw", servicetag.WaitingStandby),
		"its agent has restarted": restarted,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const lost = "rw.web has no usable endpoint"
				health, findings := startOffering(t, []selkie.Service{leasedWeb("ro", "")}, []selkie.Service{standby}).judgements()
				assert.Equal(t, "the health", health.Headline, lost)
				assert.Equal(t, "the doctor's level", findings[0].Level, access.Warning)
				assert.Equal(t, "the doctor's text", findings[0].Text, lost)
			})
		})
	}
}

func TestServicesCallsAReplicaNoStandby(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startOffering(t, []selkie.Service{leasedWeb("rw,v2", "")}, []selkie.Service{labelledWeb(81, "ro,v2", "")})
		_, out, _ := s.runWith("", "services", "--all")
		assert.Equal(t, "the status in "+out, strings.Contains(out, "usable only for ro.web, because another member holds"), true)
		_, out, _ = s.runWith("", "services", "web")
		assert.Equal(t, "the replica in "+out, strings.Contains(out, ":81"), false)
		_, findings := s.judgements()
		assert.Equal(t, "the doctor's level", findings[0].Level, access.OK)
	})
}

func TestHealthAndDoctorAdviseWaitingForAHolderThatShutsDown(t *testing.T) {
	t.Parallel()
	const wait, dependsOnStandby = "wait until", "if a standby waits"
	for name, c := range map[string]struct {
		failure          string
		isMachineDrained bool
		hasWarmStandby   bool
		want             string
	}{
		"resumed":              {failure: servicetag.GivingWay, want: wait},
		"warm standby":         {failure: servicetag.GivingWay, hasWarmStandby: true, want: wait},
		"drained machine":      {failure: servicetag.GivingWay, isMachineDrained: true, want: wait},
		"drained service":      {failure: "drained: deploy", want: dependsOnStandby},
		"holder not asked yet": {isMachineDrained: true, want: dependsOnStandby},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var standby []selkie.Service
				if c.hasWarmStandby {
					standby = append(standby, labelledWeb(80, "", ""))
				}
				s := startOffering(t, []selkie.Service{leasedWeb("", c.failure)}, standby)
				if c.isMachineDrained {
					assert.Must(t, s.node.Drain("kernel"))
				}
				health, findings := s.judgements()
				remedy := findings[0].Remedy
				if !strings.HasPrefix(remedy, c.want) || !strings.Contains(remedy, "selkie leader evict") {
					t.Errorf("the doctor advises %q, want %q and an eviction", remedy, c.want)
				}
				assert.Equal(t, "a resume in "+remedy, strings.Contains(remedy, "resume"), c.want != wait)
				assert.Equal(t, "the health's remedy", health.Concerns[0].Remedy, remedy)
			})
		})
	}
}

func TestResumeOnAStandbyWithItsOwnLabelWaitsForTheHolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		standby := labelledWeb(80, "ro", servicetag.WaitingStandby)
		s := startOffering(t, []selkie.Service{standby}, []selkie.Service{leasedWeb("rw", "timeout")})
		c, err := client.New("http://localhost", client.Options{HTTPClient: &http.Client{Transport: s}})
		assert.Must(t, err)
		why, _, err := (&app{remote: &remote{Client: c}}).unusableServices(t.Context(), "web")
		assert.Must(t, err)
		assert.Equal(t, "the reason to wait", why, "web is not usable: timeout")
	})
}
