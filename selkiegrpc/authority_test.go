package selkiegrpc_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"

	"github.com/selkie-go/selkie/selkiegrpc"
)

// An authorityBuilder reports the authority of a connection, which TLS expects in the certificate.
type authorityBuilder struct {
	selkiegrpc.Builder
	authority chan string
}

func (b authorityBuilder) Build(target resolver.Target, conn resolver.ClientConn, options resolver.BuildOptions) (resolver.Resolver, error) {
	b.authority <- options.Authority
	return b.Builder.Build(target, conn, options)
}

func TestALabelIsNoPartOfTheNameInTheCertificate(t *testing.T) {
	for _, test := range []struct{ target, chosen, want string }{
		{"selkie:///web", "", "web"},
		{"selkie:///blue.web", "", "web"},
		{"selkie:///blue.web", "web.example.com", "web.example.com"},
	} {
		atSite(t, func(s *site) {
			builder := authorityBuilder{selkiegrpc.Builder{Node: s.join(1)}, make(chan string, 1)}
			conn, err := grpc.NewClient(test.target, grpc.WithResolvers(builder), grpc.WithAuthority(test.chosen),
				grpc.WithTransportCredentials(insecure.NewCredentials()))
			must(s.t, err)
			defer conn.Close()
			conn.Connect()
			if got := <-builder.authority; got != test.want {
				s.t.Errorf("the authority of %s is %s, want %s", test.target, got, test.want)
			}
		})
	}
}
