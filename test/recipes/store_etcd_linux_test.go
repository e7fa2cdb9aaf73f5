package recipes

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// An etcdStore is a cluster of etcd. It is called through gRPC, as its own clients do. The few
// messages are encoded here, which spares the module the dependencies of those clients.
type etcdStore struct {
	b       *testing.B
	client  *http.Client
	servers []*daemon
}

// These are the numbers of fields in etcd's rpc.proto.
const (
	etcdKey           = 1 // in PutRequest, RangeRequest and WatchCreateRequest
	etcdValue         = 2 // in PutRequest
	etcdRangeEnd      = 2 // in RangeRequest
	etcdSerializable  = 7 // in RangeRequest
	etcdSuccess       = 2 // in TxnRequest
	etcdRequestPut    = 2 // in RequestOp
	etcdCreateRequest = 1 // in WatchRequest
)

// etcdTransactionSize is etcd's default limit on the operations of a transaction.
const etcdTransactionSize = 128

func startEtcdStore(b *testing.B) *etcdStore {
	m := newMachines(b, "host 10.0.0.5")[0]
	transport := &http.Transport{DialContext: m.dial, Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	b.Cleanup(transport.CloseIdleConnections)
	s := &etcdStore{b: b, client: &http.Client{Transport: transport}}
	const cluster = "n1=http://127.0.0.1:2380,n2=http://127.0.0.2:2380,n3=http://127.0.0.3:2380"
	for i := 1; i <= storeServers; i++ {
		clients := fmt.Sprintf("http://127.0.0.%d:2379", i)
		peers := fmt.Sprintf("http://127.0.0.%d:2380", i)
		server := m.startProgram("etcd", "--name", fmt.Sprint("n", i), "--initial-cluster", cluster,
			"--listen-client-urls", clients, "--advertise-client-urls", clients,
			"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers)
		s.servers = append(s.servers, server)
	}
	for _, server := range s.servers {
		server.await("serving .*client")
	}
	return s
}

// protoField encodes a protobuf field that holds bytes or a message.
func protoField(number byte, content []byte) []byte {
	const lengthDelimited = 2
	field := binary.AppendUvarint([]byte{number<<3 | lengthDelimited}, uint64(len(content)))
	return append(field, content...)
}

// open sends one message to a gRPC method of the first server.
func (s *etcdStore) open(method string, message []byte) *http.Response {
	const uncompressed = 0
	header := binary.BigEndian.AppendUint32([]byte{uncompressed}, uint32(len(message)))
	body := bytes.NewReader(slices.Concat(header, message))
	url := "http://127.0.0.1:2379/etcdserverpb." + method
	request, err := http.NewRequestWithContext(s.b.Context(), http.MethodPost, url, body)
	assert.Must(s.b, err)
	request.Header.Set("Content-Type", "application/grpc")
	response, err := s.client.Do(request)
	assert.Must(s.b, err)
	return response
}

// call returns the size of the answer.
func (s *etcdStore) call(method string, message []byte) int64 {
	response := s.open(method, message)
	defer response.Body.Close()
	size, err := io.Copy(io.Discard, response.Body)
	assert.Must(s.b, err)
	if response.Trailer.Get("Grpc-Status") != "0" {
		s.b.Fatalf("%s failed: %v %v", method, response.Header, response.Trailer)
	}
	return size
}

func (s *etcdStore) processes() []*daemon { return s.servers }

func etcdPut(key, value string) []byte {
	return slices.Concat(protoField(etcdKey, []byte(key)), protoField(etcdValue, []byte(value)))
}

func (s *etcdStore) write(key, value string) { s.call("KV/Put", etcdPut(key, value)) }

// readRange reads the server's own copy, as selkie does.
func (s *etcdStore) readRange(key, end string) int64 {
	return s.call("KV/Range", slices.Concat(
		protoField(etcdKey, []byte(key)),
		protoField(etcdRangeEnd, []byte(end)),
		[]byte{etcdSerializable << 3, 1},
	))
}

func (s *etcdStore) read(key string) int64 { return s.readRange(key, "") }

func (s *etcdStore) list() int64 { return s.readRange("\x00", "\x00") }

func (s *etcdStore) importKeys(keys []string, value string) time.Duration {
	for batch := range slices.Chunk(keys, etcdTransactionSize) {
		var transaction []byte
		for _, key := range batch {
			operation := protoField(etcdRequestPut, etcdPut(key, value))
			transaction = append(transaction, protoField(etcdSuccess, operation)...)
		}
		s.call("KV/Txn", transaction)
	}
	return 0
}

func (s *etcdStore) watch(key string) bool {
	response := s.open("Watch/Watch", protoField(etcdCreateRequest, protoField(etcdKey, []byte(key))))
	s.b.Cleanup(func() { response.Body.Close() })
	return isStreaming(response)
}
