package describe

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

func TestStatsHaveBothNamesForUnconfirmedDowns(t *testing.T) {
	text, err := json.Marshal(Stats(selkie.Stats{Protocol: swim.Stats{UnconfirmedVerdicts: 3}}))
	if err != nil || !strings.Contains(string(text), `"unconfirmed_downs":3,`) || !strings.HasSuffix(string(text), `"lone_verdicts":3}`) {
		t.Errorf("%s, %v", text, err)
	}
}
