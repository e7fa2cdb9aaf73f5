// Armon fails unless a sink of armon/go-metrics gets the metrics of memberlist, with their labels.
package main

import (
	"log"
	"time"

	"github.com/armon/go-metrics"
	"github.com/hashicorp/memberlist"
)

func main() {
	sink := metrics.NewInmemSink(time.Hour, 2*time.Hour)
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true}, sink)
	check(err)
	c := memberlist.DefaultLocalConfig()
	c.Transport = new(memberlist.MockNetwork).NewTransport(c.Name)
	c.MetricLabels = []metrics.Label{{Name: "zone", Value: "a"}}
	m, err := memberlist.Create(c)
	check(err)
	check(m.SendBestEffort(m.LocalNode(), []byte{1}))
	for _, interval := range sink.Data() {
		if _, ok := interval.Counters["memberlist.udp.sent;zone=a"]; ok {
			return
		}
	}
	log.Fatal("the sink got no memberlist.udp.sent")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
