package systemd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// A cluster is a site whose machines come and go. The sandbox knows a renamed machine by its first
// name.
type cluster struct {
	site
	machines []string
	seeds    []string // seeds has the addresses in the setting join.
	targets  []string // targets has the addresses that Prometheus scrapes.
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{site: newProductionSite(t), machines: slices.Clone(webMachines)}
	for _, name := range webMachines {
		c.seeds = append(c.seeds, addressOf(name))
		c.targets = append(c.targets, addressOf(name)+":7947")
	}
	// The page's intervals would add half a minute to every task. The rules stay as they are.
	c.run("web-1", "sed -i 's/_interval: 15s/_interval: 2s/' /etc/prometheus/prometheus.yml; systemctl reload prometheus")
	// A target that dies before its first scrape at the new interval would keep its old samples for
	// five minutes.
	c.awaitText(query("count(count_over_time(selkie_build_info[10s]) >= 3)"), "3")
	return c
}

func (c *cluster) followEverywhere(block recipe.Block) {
	c.t.Helper()
	c.followOn(block, c.machines...)
}

func (c *cluster) followOn(block recipe.Block, machines ...string) {
	c.t.Helper()
	for _, name := range machines {
		c.follow(name, block)
	}
}

func (c *cluster) cutPower(machine string) {
	c.t.Helper()
	c.workstation.Run("machine cut-power " + machine)
	c.machines = slices.DeleteFunc(c.machines, func(name string) bool { return name == machine })
}

// finish waits until nothing is wrong after a task, exactly these voters vote, and the job runs.
func (c *cluster) finish(task, voters string) {
	c.t.Helper()
	start := time.Now()
	recipe.Eventually(c.t, time.Minute, c.checkDoctor)
	c.awaitText(`selkie leader status | awk 'NF == 0 {done = 1} NR > 1 && !done {print $1}'`, voters)
	c.awaitText(holder+" | wc -l", "1")
	c.awaitText(query("count(up)")+"\n"+query("sum(up)"), fmt.Sprintln(len(c.machines), len(c.machines)))
	c.awaitAlerts()
	err := errors.Join(c.checkHealth("ok"), c.checkDoctor())
	if err != nil {
		c.t.Fatalf("%s: %v", task, err)
	}
	c.t.Logf("%s: all is well after %v", task, time.Since(start).Round(time.Second))
}

func (c *cluster) checkDoctor() error {
	for _, name := range c.machines {
		output, err := c.try(name, "selkie doctor")
		if err != nil {
			return err
		}
		for line := range strings.SplitSeq(strings.TrimSpace(output), "\n") {
			if !strings.HasPrefix(line, "ok ") && !strings.HasPrefix(line, " ") {
				return fmt.Errorf("selkie doctor on %s prints\n%s", name, output)
			}
		}
	}
	return nil
}

func (c *cluster) checkHealth(want string) error {
	for _, name := range c.machines {
		var top struct{ Health, Headline string }
		c.decode(name, "selkie top -o json", &top)
		if top.Health != want {
			return fmt.Errorf("the health on %s is %s, want %s: %s", name, top.Health, want, top.Headline)
		}
	}
	return nil
}

func (c *cluster) awaitHealth(want string) {
	c.t.Helper()
	recipe.Eventually(c.t, time.Minute, func() error { return c.checkHealth(want) })
}

func (c *cluster) decode(machine, script string, result any) {
	c.t.Helper()
	err := json.Unmarshal([]byte(c.run(machine, script)), result)
	if err != nil {
		c.t.Fatalf("%s: %v", script, err)
	}
}

// A rule is the state of an alerting rule in Prometheus.
type rule struct {
	Name, State, Health string
	LastEvaluation      time.Time
}

func (c *cluster) rules() (rules []rule) {
	c.t.Helper()
	var response struct {
		Data struct{ Groups []struct{ Rules []rule } }
	}
	c.decode("web-1", "curl -fsS localhost:9090/api/v1/rules?type=alert", &response)
	for _, group := range response.Data.Groups {
		rules = append(rules, group.Rules...)
	}
	if len(rules) < strings.Count(recipe.Read(c.t, "deploy/prometheus/alerts.yml"), "- alert:") {
		c.t.Fatalf("Prometheus has only the rules %v", rules)
	}
	return rules
}

// awaitAlerts waits until exactly these alerts are active on fresh samples. A pending alert counts
// too, because it would fire after the test has moved on.
func (c *cluster) awaitAlerts(want ...string) {
	c.t.Helper()
	c.awaitText(query(fmt.Sprintf("min(timestamp(up)) > bool %d", time.Now().Unix()+1)), "1")
	scraped := time.Now()
	recipe.Eventually(c.t, time.Minute, func() (err error) {
		for _, r := range c.rules() {
			isActive := r.State != "inactive"
			if r.Health != "ok" || r.LastEvaluation.Before(scraped) || isActive != slices.Contains(want, r.Name) {
				err = errors.Join(err, fmt.Errorf("want the alerts %v since %v, but a rule is %+v", want, scraped, r))
			}
		}
		return err
	})
}

func (c *cluster) awaitFiring(alert string) {
	c.t.Helper()
	c.awaitText(query(`max(ALERTS{alertstate="firing",alertname="`+alert+`"})`), "1")
}
