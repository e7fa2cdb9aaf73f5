package selkiehttp

import "testing"

func TestOnlyHostsInTheDomainSelectByALabel(t *testing.T) {
	for host, want := range map[string]string{
		"web": "web", "blue.web.selkie.internal": "blue.web", "blue.web": "", "web.selkie.internal": "", "localhost": "",
		"web-1.member.selkie.internal": "", "10-0-0-6.addr.selkie.internal": "", "blue.web.selkie.internal:8080": "",
	} {
		if got, isService := selectorOf(host); isService != (want != "") || (isService && got != want) {
			t.Errorf("%s gives %q and %v, want %q", host, got, isService, want)
		}
	}
}
