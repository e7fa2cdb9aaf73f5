package swim

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestStateInJSONIsAWordOrANumber(t *testing.T) {
	var got map[State]State
	if err := json.Unmarshal([]byte(`{"0":3,"suspect":"down","2":null,"3":"\u006ceft"}`), &got); err != nil {
		t.Fatal(err)
	}
	equal(t, "states", fmt.Sprint(got), "map[alive:left suspect:down down:alive left:left]")
	for _, bad := range []string{`4`, `256`, `-1`, `1.5`, `""`, `"null"`, `"gone"`, `true`, `[]`} {
		if json.Unmarshal([]byte(bad), new(State)) == nil {
			t.Errorf("%s was read as a state", bad)
		}
	}
}
