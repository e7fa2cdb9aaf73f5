package recipes

import (
	"bytes"
	"context"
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
	machine *machine
	client  *http.Client
	servers []*daemon
}

// These are the numbers of fields in etcd's rpc.proto.
const (
	etcdKey           = 1 // in PutRequest, RangeRequest and WatchCreateRequest
	etcdValue         = 2 // in PutRequest
	etcdRangeEnd      = 2 // in RangeRequest and WatchCreateRequest
	etcdSerializable  = 7 // in RangeRequest
	etcdSuccess       = 2 // in TxnRequest
	etcdRequestPut    = 2 // in RequestOp
	etcdCreateRequest = 1 // in WatchRequest
	etcdGrantTTL      = 1 // in LeaseGrantRequest
	etcdGrantID       = 2 // in LeaseGrantRequest
	etcdKeepAliveID   = 1 // in LeaseKeepAliveRequest
	etcdKeepAliveTTL  = 3 // in LeaseKeepAliveResponse
)

// etcdTransactionSize is etcd's default limit on the operations of a transaction.
const etcdTransactionSize = 128

func startEtcdStore(b *testing.B) *etcdStore {
	m := newMachines(b, "host 10.0.0.5")[0]
	s := &etcdStore{b: b, machine: m}
	s.client = s.newClient()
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

// newClient returns a client with a connection of its own.
func (s *etcdStore) newClient() *http.Client {
	transport := &http.Transport{DialContext: s.machine.dial, Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	s.b.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// protoNumber encodes a protobuf field that holds an integer.
func protoNumber(number byte, value int) []byte {
	return binary.AppendUvarint([]byte{number << 3}, uint64(value))
}

// protoField encodes a protobuf field that holds bytes or a message.
func protoField(number byte, content []byte) []byte {
	const lengthDelimited = 2
	field := binary.AppendUvarint([]byte{number<<3 | lengthDelimited}, uint64(len(content)))
	return append(field, content...)
}

// grpcFrame returns a message as it is sent in a body.
func grpcFrame(message []byte) []byte {
	const uncompressed = 0
	header := binary.BigEndian.AppendUint32([]byte{uncompressed}, uint32(len(message)))
	return slices.Concat(header, message)
}

// readGRPCFrame returns the next message of a body.
func readGRPCFrame(body io.Reader) ([]byte, error) {
	var header [5]byte
	if _, err := io.ReadFull(body, header[:]); err != nil {
		return nil, err
	}
	message := make([]byte, binary.BigEndian.Uint32(header[1:]))
	_, err := io.ReadFull(body, message)
	return message, err
}

// openEtcdMethod calls a gRPC method of a server with the frames of a body.
func openEtcdMethod(ctx context.Context, c *http.Client, server int, method string, body io.Reader) (*http.Response, error) {
	url := fmt.Sprintf("http://127.0.0.%d:2379/etcdserverpb.%s", server, method)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/grpc")
	return c.Do(request)
}

// call sends one message to the first server, and returns the size of the answer.
func (s *etcdStore) call(method string, message []byte) int64 {
	response, err := openEtcdMethod(s.b.Context(), s.client, 1, method, bytes.NewReader(grpcFrame(message)))
	assert.Must(s.b, err)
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
		protoNumber(etcdSerializable, 1),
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

func (s *etcdStore) watch() io.ReadCloser {
	allKeys := slices.Concat(protoField(etcdKey, []byte{0}), protoField(etcdRangeEnd, []byte{0}))
	body := bytes.NewReader(grpcFrame(protoField(etcdCreateRequest, allKeys)))
	response, err := openEtcdMethod(s.b.Context(), s.newClient(), 1, "Watch/Watch", body)
	assert.Must(s.b, err)
	_, err = readGRPCFrame(response.Body) // The first message confirms the watch.
	assert.Must(s.b, err)
	return response.Body
}

func (s *etcdStore) watchLines() io.ReadCloser { return s.watch() }

// acquire renews the leases as etcd's client does: on one stream, three times in a TTL.
func (s *etcdStore) acquire(server int, ids []int, ttl time.Duration) leaseClient {
	seconds := int(ttl.Seconds())
	var keepAlives []byte
	for _, id := range ids {
		s.call("Lease/LeaseGrant", slices.Concat(protoNumber(etcdGrantTTL, seconds), protoNumber(etcdGrantID, id)))
		keepAlives = append(keepAlives, grpcFrame(protoNumber(etcdKeepAliveID, id))...)
	}

	later, requests := io.Pipe()
	s.b.Cleanup(func() { requests.Close() })
	body := io.MultiReader(bytes.NewReader(keepAlives), later)
	response, err := openEtcdMethod(s.b.Context(), s.newClient(), server, "Lease/LeaseKeepAlive", body)
	assert.Must(s.b, err)
	s.b.Cleanup(func() { response.Body.Close() })
	readAnswers := func() error {
		for _, id := range ids {
			answer, err := readGRPCFrame(response.Body)
			if err != nil {
				return err
			}
			if !bytes.HasSuffix(answer, protoNumber(etcdKeepAliveTTL, seconds)) {
				return fmt.Errorf("lease %d has expired", id)
			}
		}
		return nil
	}
	assert.Must(s.b, readAnswers())
	return leaseClient{interval: ttl / 3, renew: func() error {
		if _, err := requests.Write(keepAlives); err != nil {
			return err
		}
		return readAnswers()
	}}
}
