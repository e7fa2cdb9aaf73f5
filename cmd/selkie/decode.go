package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
	"unicode"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/keyring"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/sealed"
	"github.com/spf13/cobra"
)

func (a *app) decodeCommand() *cobra.Command {
	var wire cli.WireFlag
	var keyFile, cluster string
	c := &cobra.Command{
		Use:   "decode HEX|-",
		Short: "Print a captured packet field by field",
		Long: `Print a packet field by field. Pass the UDP payload in hexadecimal as the argument, or in
hexadecimal or binary on standard input. To decrypt it, add --key-file and --cluster.

--wire foca and --wire foca-postcard read packets of the Rust library foca.
--wire memberlist reads packets of hashicorp/memberlist, with base64 keys in --key-file.`,
		Example: "  selkie decode 0110500a01...\n  selkie decode - < packet.bin\n  selkie decode --wire foca 007f000001fb411f...",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if wire.Name == wireMemberlist {
				a.warnOfIgnored(c, "with --wire "+wire.Name, "cluster")
			} else if wire.Wire().Foreign() {
				a.warnOfIgnored(c, "with --wire "+wire.Name, "key-file", "cluster")
			}
			data, err := a.readPacket(c.Context(), args[0])
			if err != nil {
				return err
			}
			if len(data) == 0 {
				return errors.New("the packet is empty")
			}
			if wire.Name == wireMemberlist {
				return a.decodeMemberlist(data, keyFile)
			}
			datagram := data
			if !wire.Wire().Foreign() {
				if data, err = unwrap(data, keyFile, cluster); err != nil {
					return err
				}
			}
			p, err := parsePacket(data, wire.Wire())
			if err != nil {
				return err
			}
			if a.output == "json" {
				return printJSON(a.out, decodedOf(p, datagram, len(data), wire.Wire()))
			}
			return printTable(a.out, packetRows(p))
		},
	}
	wire.On(c.Flags(), "packet format", wireMemberlist)
	complete(c, "wire", func() []string { return slices.Concat(cli.WireWords, []string{wireMemberlist}) })
	c.Flags().StringVar(&keyFile, "key-file", os.Getenv("SELKIE_KEY_FILE"), "file with the keys of an encrypted packet; also SELKIE_KEY_FILE")
	c.Flags().Lookup("key-file").DefValue = "" // the help must not depend on the environment
	c.Flags().StringVar(&cluster, "cluster", "default", "cluster name of an encrypted packet")
	return a.prints(c, "text", "json")
}

// readPacket returns the packet of the argument or of standard input.
func (a *app) readPacket(ctx context.Context, arg string) ([]byte, error) {
	if arg != "-" {
		data, ok := parseHex([]byte(arg))
		if !ok {
			return nil, exit.Errorf(exit.Usage, "not an even number of hexadecimal digits")
		}
		return data, nil
	}
	input, err := a.readInput(ctx, packetInput, true)
	if err != nil {
		return nil, err
	}
	if data, ok := parseHex(input); ok && len(data) > 0 {
		return data, nil
	}
	return input, nil
}

// parseHex reads hexadecimal digits with white space and colons between them.
func parseHex(text []byte) ([]byte, bool) {
	digits := bytes.Map(func(r rune) rune {
		if r == ':' || unicode.IsSpace(r) {
			return -1
		}
		return r
	}, text)
	digits = bytes.TrimPrefix(digits, []byte("0x"))
	data, err := hex.AppendDecode(nil, digits)
	return data, err == nil
}

func isFramed(data []byte) bool { return len(data) > 0 && data[0]&^frame.MaxChannel == frame.Version }

// unwrap removes the encryption or the frame of a packet, if it has any.
func unwrap(data []byte, keyFile, cluster string) (packet []byte, err error) {
	var channel uint8
	if clear, notSealed := sealed.ReadClear(data); notSealed == nil {
		channel = clear.Channel
		packet, err = decrypt(data, clear, keyFile, cluster)
	} else if isFramed(data) {
		var of frame.Cluster
		copy(of[:], data[1:]) // any cluster will do
		packet, channel, err = frame.Open(data, of)
	} else {
		return data, nil
	}
	if err == nil && channel != 0 {
		err = fmt.Errorf("not a packet of the protocol, but a message between nodes (channel %d)", channel)
	}
	return packet, err
}

// decrypt decrypts a packet. Without its key, the error has the fields that are not encrypted.
func decrypt(data []byte, clear sealed.Clear, keyFile, cluster string) ([]byte, error) {
	what := fmt.Sprintf("cluster %x, key %v, session %x, number %d", clear.Cluster, clear.Key, clear.Session, clear.Counter)
	if clear.Challenge {
		return nil, fmt.Errorf("a challenge to an encrypted packet: %s", what)
	}
	if keyFile == "" {
		return nil, exit.Errorf(exit.Usage, "an encrypted packet: %s: give the key with --key-file to see more", what)
	}
	keys, err := keyring.ReadKeys(keyFile, true, time.Time{}) // retired ones, too
	if err != nil {
		return nil, err
	}
	packet, err := sealed.Read(data, cluster, keys)
	if err != nil {
		return nil, fmt.Errorf("an encrypted packet: %s: %w", what, err)
	}
	return packet, nil
}

// parsePacket reads a packet of the protocol.
func parsePacket(data []byte, wire selkie.Wire) (*swim.Packet[swim.ID], error) {
	codecs := []swim.Codec[swim.ID]{swim.Compact(), foca.Bincode(), foca.Postcard()} // in the order of cli.WireWords
	var p swim.Packet[swim.ID]
	err := codecs[wire].Parse(data, &p)
	if err == nil {
		return &p, nil
	}
	for i, codec := range codecs {
		if codec.Parse(data, &p) == nil {
			return nil, fmt.Errorf("a packet in another format: add --wire %s", cli.WireWords[i])
		}
	}
	return nil, fmt.Errorf("not a packet: %w", err)
}

// packetRows returns the fields of a packet.
func packetRows(p *swim.Packet[swim.ID]) [][]string {
	h := &p.Header
	from := swim.Member[swim.ID]{ID: h.Src, Incarnation: h.SrcIncarnation, State: h.SrcState, Metadata: h.SrcMetadata}
	rows := [][]string{{"message", h.String()}, {"from", memberText(from)}, {"to", h.Dst.String()}}
	add := func(name string, is bool, text string, args ...any) {
		if is {
			rows = append(rows, []string{name, fmt.Sprintf(text, args...)})
		}
	}
	add("nack", h.NackAfter > 0, "after %d ms", h.NackAfter)
	add("page", h.Page > 0, "%d", h.Page)
	add("for", h.Anybody, "any process at the address")
	add("skipped", p.Unknown > 0, "%d unknown fields", p.Unknown)
	for _, u := range p.Updates {
		text := memberText(u.Member)
		for _, by := range u.By {
			text += fmt.Sprintf(", accused by %v", by.Addr())
		}
		if u.Remaining > 0 {
			text += fmt.Sprintf(", forgotten in %v", time.Duration(u.Remaining)*time.Millisecond)
		}
		add("update", true, "%s", text)
	}
	for _, payload := range p.Payloads {
		add("payload", true, "%d bytes %x", len(payload), payload)
	}
	return rows
}

func memberText(m swim.Member[swim.ID]) string {
	if m.Metadata == 0 {
		return m.String()
	}
	return fmt.Sprintf("%v, metadata %d", m, m.Metadata)
}
