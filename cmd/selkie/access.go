package main

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/doctor"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/spf13/cobra"
)

// maxCertificateFile is the most bytes of the file of --refuses-cert, which may have text beside
// the certificates.
const maxCertificateFile = 1 << 20

func (a *app) accessCommand() *cobra.Command {
	var request api.AccessRequest
	var keys, files []string
	var timeout time.Duration
	c := &cobra.Command{
		Use:        "access",
		SuggestFor: []string{"revoke", "verify", "crl"},
		Short:      "Check that a rotation or a revocation has reached every member",
		Long: `Ask every member whom it admits. Without flags, the command checks that all members accept
the same single key, trust the same CAs, and have the same revocations. With --refuses-key or
--refuses-cert, it checks that every member refuses whoever has that key or certificate.

The exit code is 5 if that is not so, or if it is unknown for a member that is down, has left
or does not answer. For one that is gone for good, use 'selkie remove' and then
--ignore-left.`,
		Example: `  selkie access --members 3 --refuses-key 119bec56
  selkie access --refuses-cert stolen.pem
  selkie access --refuses-cert old-ca.pem`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			err := checkTimeout(timeout)
			if err != nil {
				return err
			}
			request.TimeoutSeconds = timeout.Seconds()
			err = fillAccessRequest(&request, keys, files)
			if err != nil {
				return err
			}
			return a.access(c.Context(), request, timeout)
		},
	}
	f := c.Flags()
	f.StringArrayVar(&keys, "refuses-key", nil, "ID of a key that all members must refuse, or none")
	f.StringArrayVar(&files, "refuses-cert", nil, "PEM file with a certificate or a CA that all members must refuse, and the CAs above it")
	f.IntVar(&request.Members, "members", 0, "fail unless the agent knows at least this many members, including itself")
	f.BoolVar(&request.IgnoreLeft, "ignore-left", false, "leave out the members that have left, because they will not return")
	f.DurationVar(&timeout, "timeout", 5*time.Second, "how long to wait for responses")
	nameValue(c, "refuses-key", "ID")
	nameValue(c, "refuses-cert", "FILE")
	return a.prints(a.talks(c), "text", "json")
}

// fillAccessRequest checks the flags, and takes the values of --refuses-key and --refuses-cert. An
// empty or repeated value is an error, because the command would otherwise succeed for a question
// that the user has not asked.
func fillAccessRequest(request *api.AccessRequest, keys, files []string) error {
	if len(keys) > 1 || len(files) > 1 {
		return exit.Errorf(exit.Usage, "--refuses-key and --refuses-cert take one value each: run the command again for the next one")
	}
	if request.Members < 0 {
		return exit.Errorf(exit.Usage, "--members must not be negative")
	}
	for _, given := range keys {
		id, err := parseKeyID(given)
		if err != nil {
			return fmt.Errorf("--refuses-key: %w", err)
		}
		request.RefusesKey = id.String()
	}
	for _, path := range files {
		if path == "" {
			return fmt.Errorf("--refuses-cert: %w", errNoFileName)
		}
		text, _, err := safefile.Read(safefile.Expand(path), maxCertificateFile)
		if err != nil {
			return exit.Errorf(exit.Usage, "--refuses-cert: %w", err)
		}
		chain, err := access.ParseChain(text)
		if err != nil {
			return exit.Errorf(exit.Usage, "--refuses-cert: %s: %w", path, err)
		}
		for _, c := range chain { // the file may also have a private key, which must not be sent
			request.RefusesCertificate += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
		}
	}
	return nil
}

func (a *app) access(ctx context.Context, request api.AccessRequest, timeout time.Duration) error {
	var report access.Report
	err := a.tell(ctx, timeout+answerTime, func(c *client.Client, ctx context.Context) error {
		return c.Call(ctx, http.MethodPost, "/api/v1/access", request, &report)
	})
	if err != nil {
		return err
	}
	if a.output == "json" {
		err = printJSON(a.out, report)
	} else {
		err = printTable(a.out, findingRows(doctor.OfAccess(report.Findings)))
	}
	if err == nil && !report.IsFinished {
		return exit.Errorf(exit.Some, "not finished")
	}
	return err
}

// compareAccess asks the agent to compare all members. It returns false if the agent cannot do
// that.
func compareAccess(ctx context.Context, c *client.Client, timeout time.Duration) (report access.Report, ok bool, err error) {
	err = c.Call(ctx, http.MethodPost, "/api/v1/access", api.AccessRequest{TimeoutSeconds: timeout.Seconds()}, &report)
	if errors.As(err, new(*client.Error)) {
		return report, false, nil
	}
	return report, err == nil, err
}

// findingRows returns a row for each finding, and another for each line of its remedy.
func findingRows(findings []doctor.Finding) (rows [][]string) {
	for _, f := range findings {
		level := string(f.Level)
		if f.Level == doctor.Failure {
			level = strings.ToUpper(level)
		}
		rows = append(rows, []string{level, f.Check, f.Text})
		for line := range strings.Lines(f.Remedy) {
			rows = append(rows, []string{"", "", "do: " + strings.TrimSuffix(line, "\n")})
		}
	}
	return rows
}
