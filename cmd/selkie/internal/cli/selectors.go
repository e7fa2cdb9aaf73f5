package cli

import (
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file warns of names that are valid, but that callers will not find as the user expects.

// domainEndings are common last parts of host names. Endings that are also likely names of
// services, such as app and dev, are left out.
var domainEndings = []string{
	"com", "net", "org", "edu", "gov", "io", "co",
	"au", "br", "ch", "cn", "de", "eu", "fr", "jp", "nl", "ru", "uk", "us",
	"internal", "local", "localdomain", "localhost", "lan", "corp", "arpa",
}

// NameWarnings warns if the name of an instance with its labels, such as api.example.com, was
// probably meant as a host name.
func NameWarnings(name string) []string {
	service, labels, err := servicetag.SplitLabelled(name)
	if err != nil || labels == "" || !slices.Contains(domainEndings, service) {
		return nil
	}
	return []string{fmt.Sprintf("%.80q looks like a host name, but it is the service %q with the labels %.80q: "+
		"for a single name, write hyphens in place of the dots", name, service, labels)}
}

// ZoneWarnings warns if some tags have a zone that cannot be selected as a label.
func ZoneWarnings(tags map[string]string) []string {
	zone := tags["zone"]
	if zone == "" || servicetag.CheckName(zone) == nil {
		return nil
	}
	return []string{fmt.Sprintf("the zone %.80q is not a valid label, so ZONE.NAME cannot select the services of this member: "+
		"use 1 to %d lower-case letters, digits and inner hyphens", zone, servicetag.MaxName)}
}
