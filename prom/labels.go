package prom

import (
	"regexp"
	"strings"

	"github.com/selkie-go/selkie"
)

// validLabel matches a zone that callers can select. It repeats a rule of the root module, whose
// internal packages this module must not import. A test compares the two.
var validLabel = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?$`)

// collectLabels sends a series for each LABEL.NAME under which callers find an instance of this
// member. The size of the member's tags limits their number.
func collectLabels(self selkie.Member, gauge gauging) {
	type selector struct{ service, label string }
	zone, _ := self.Tag("zone")
	usable := make(map[selector]bool)
	for s := range self.Services() {
		for _, label := range append(strings.Split(s.Labels, ","), zone) {
			if validLabel.MatchString(label) {
				key := selector{s.Name, label}
				usable[key] = usable[key] || self.Usable(underLabel(s, label))
			}
		}
	}
	for key, isUsable := range usable {
		gauge(metricLabelUsable, oneIf(isUsable), key.service, key.label)
	}
}

// underLabel returns an instance as the callers of a label see it. A replica that waits for its
// lease has a failure for all others.
func underLabel(s selkie.Service, label string) selkie.Service {
	if label == "ro" && strings.HasPrefix(s.Failure, "standby: serves ro: ") {
		s.Failure = ""
	}
	return s
}
