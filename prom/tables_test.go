package prom_test

import (
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/prom"
	"github.com/selkie-go/selkie/selkietest"
)

func TestTwoTablesHaveTheirOwnDocumentedMetrics(t *testing.T) {
	manual, err := os.ReadFile("../docs/reference/tables.md")
	if err != nil {
		t.Skip("the manual is not beside the module")
	}
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		registry := prometheus.NewPedanticRegistry()
		for _, name := range []string{"carts", "sessions"} {
			table, err := keyed.Open(c.Members()[0].Node(), name, keyed.Config[string]{MaxBytes: 1000})
			if err == nil {
				err = table.Set(t.Context(), "key", "value", 0)
			}
			if err != nil {
				t.Fatal(err)
			}
			registry.MustRegister(prom.NewTableCollector(table))
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := make(map[string]float64)
		for _, family := range families {
			if !strings.Contains(string(manual), "`"+family.GetName()+"`") {
				t.Errorf("the manual lacks %s", family.GetName())
			}
			for _, m := range family.GetMetric() {
				got[strings.TrimPrefix(family.GetName(), "selkie_table_")+" of "+m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
			}
		}
		for name, want := range map[string]float64{"keys of carts": 1, "keys of sessions": 1, "single_parts of carts": 1024, "max_bytes of carts": 1000, "hosts of carts": 1} {
			if got[name] != want {
				t.Errorf("%s is %v, want %v", name, got[name], want)
			}
		}
	})
}
