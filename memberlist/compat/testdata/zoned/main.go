// Zoned is a member with the settings of Grafana's fork, which the tests build with the fork and with
// selkie's module. It sends Snappy, and accepts any label. Its arguments are its name, its port, its label,
// and seeds. It prints its port, and then events and messages. It sends each line of input to all others,
// as a datagram and as a stream, and at the end of input it leaves.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/hashicorp/memberlist"
)

// padding makes a message worth compressing.
var padding = bytes.Repeat([]byte{' '}, 500)

func main() {
	var p printer
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true}, &p)
	check(err)
	events := make(chan memberlist.NodeEvent, 1024)
	c := memberlist.DefaultLocalConfig()
	c.Name = os.Args[1]
	c.BindAddr = "127.0.0.1"
	c.Delegate = &p
	c.Events = &memberlist.ChannelEventDelegate{Ch: events}
	c.BindPort, _ = strconv.Atoi(os.Args[2])
	c.Label = os.Args[3]
	c.SkipInboundLabelCheck = true
	c.CompressionAlgorithm = memberlist.CompressionAlgorithmSnappy
	c.NodeSelection = &p
	c.PushPullNodes = 2
	m, err := memberlist.Create(c)
	check(err)
	_, err = m.Join(os.Args[4:])
	check(err)
	fmt.Println(m.LocalNode().Port)
	go func() {
		for e := range events {
			fmt.Println([]string{"member-join", "member-leave", "member-update"}[e.Event], e.Node.Name)
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for _, to := range m.Members() {
			if to.Name != c.Name {
				check(m.SendBestEffort(to, fmt.Appendf(nil, "datagram %s%s", lines.Text(), padding)))
				check(m.SendReliable(to, fmt.Appendf(nil, "stream %s%s", lines.Text(), padding)))
			}
		}
	}
	check(m.Leave(10 * time.Second))
}

// A printer is the delegates, and the sink that says how messages were compressed.
type printer struct {
	metrics.BlackholeSink
	snappy, other atomic.Int64 // attempts to decompress
}

func (p *printer) IncrCounterWithLabels(key []string, _ float32, labels []metrics.Label) {
	if fmt.Sprint(key) != "[memberlist decompress attempts_total]" {
		return
	}
	if labels[0].Value == "snappy" {
		p.snappy.Add(1)
	} else {
		p.other.Add(1)
	}
}

func (p *printer) NotifyMsg(b []byte) {
	fmt.Printf("%s snappy=%v other=%v\n", bytes.TrimSuffix(b, padding), p.snappy.Load() > 0, p.other.Load() > 0)
}

func (*printer) NodeMeta(int) []byte             { return nil }
func (*printer) GetBroadcasts(int, int) [][]byte { return nil }
func (*printer) LocalState(bool) []byte          { return padding }
func (*printer) MergeRemoteState([]byte, bool)   {}

func (*printer) SelectNodes(all []*memberlist.NodeState) ([]*memberlist.NodeState, *memberlist.NodeState) {
	return all, nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
