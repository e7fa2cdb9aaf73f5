package selkiehttp_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkiehttp"
)

func Example() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") }))
	defer server.Close()
	// Usually other members offer the service, and this node has Seeds to find them.
	web := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort(server.Listener.Addr().String())}
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: "127.0.0.1:0", Services: []selkie.Service{web}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	client := &http.Client{Transport: &selkiehttp.Transport{Node: node}, Timeout: 5 * time.Second}
	response, err := client.Get("http://web/")
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	fmt.Println(string(text), err)
	// Output: hello <nil>
}

// This client trusts a private CA, and gives one request a deadline.
func ExampleTransport_tls() {
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	roots := x509.NewCertPool() // Add the CA with AppendCertsFromPEM.

	client := &http.Client{Transport: &selkiehttp.Transport{
		Node: node,
		Base: &http.Transport{
			TLSClientConfig:   &tls.Config{RootCAs: roots},
			ForceAttemptHTTP2: true,
			HTTP2:             &http.HTTP2Config{SendPingTimeout: 5 * time.Second, PingTimeout: 5 * time.Second},
		},
	}}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://web/", nil)
	if err != nil {
		log.Fatal(err)
	}
	response, err := client.Do(request)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer response.Body.Close()
	// Output: Get "https://web/": selkiehttp: web: the service has no endpoint
}

// This proxy sends all requests for a path to the same server, which can then cache it.
func ExampleTransport_proxy() {
	node, err := selkie.Start(context.Background(), selkie.Config{Bind: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "web"})
	proxy.Transport = &selkiehttp.Transport{
		Node: node,
		Key:  func(r *http.Request) string { return r.URL.Path },
		Base: &http.Transport{ResponseHeaderTimeout: 30 * time.Second},
	}
	proxy.ErrorHandler = func(_ http.ResponseWriter, _ *http.Request, err error) { fmt.Println(err) }
	proxy.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/index.html", nil))
	// Output: selkiehttp: web: the service has no endpoint
}
