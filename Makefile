# Commands for contributors. The checks themselves are in .ci/, and CI
# runs the same ones.

.PHONY: all test real check race fuzz sim mutants compat soak bench lint help

# Run the tests and the checks. This is the default.
all: test check race

.PHONY: quick
quick: ## Check your change in a few minutes: everything since origin/main, or since the commit BASE
	.ci/quick $(BASE)

test: ## Run the short tests
	go test work

.PHONY: long slowest release-check
long: ## Run the short and the long tests
	SELKIE_LONG=1 go test -timeout 30m work

# List the short tests that take the most time.
slowest:
	.ci/slowest

release-check: ## Run what must pass before a release besides .ci/run, or only PARTS; takes up to two hours
	.ci/release-check $(PARTS)

real: ## Test clusters of real processes, which a busy machine can fail: run nothing else meanwhile
	.ci/real

.PHONY: browser verdicts screenshots
# Test the page in chromium, with real agents and 1,000 simulated members.
browser:
	cd test/heavy/browser && GOWORK=off go test -count=1 -timeout 20m -v -run Page

# Kill and pause real agents 50 times each, and check what 'selkie why' says.
verdicts:
	cd test/heavy/browser && GOWORK=off go test -count=1 -v -run Verdicts

# Start nine real agents, and take the manual's picture of the web UI in chromium.
screenshots:
	cd test/heavy/browser && WEB_UI_PNG="$(CURDIR)/docs/figures/web-ui.png" GOWORK=off go test -count=1 -timeout 5m -v -run Screenshot

# Run the checks: format, vet, other platforms, each module alone, a fresh clone.
check:
	.ci/check all

# Run the short tests under the race detector.
race:
	.ci/race

# Fuzz every target for ten minutes, or FUZZTIME.
fuzz:
	.ci/fuzz $(or $(FUZZTIME),10m)

# Run all simulations: seeds, planted bugs, 32 bits, experiments.
sim:
	.ci/sim all

# Change the code in thousands of small ways, and print which changes no test notices; takes hours.
mutants:
	@status=0; for package in swim swim/internal/* internal/heap transport/sealed internal/replica . $(filter-out %/testhook,$(wildcard internal/node/*)); do go run ./lab mutate --package $$package || status=1; done; exit $$status

# Run the tests of Serf, Alertmanager, dskit, ckit and Olric on our memberlist and on the original.
compat:
	cd memberlist/compat && GOWORK=off go run . && GOWORK=off go test -count 1 .

.PHONY: upgrade
upgrade: ## Compare with the latest release, and upgrade a cluster of real agents; needs the git history
	.ci/compat

.PHONY: wine arm64
# Run the demo and the tests for Windows under wine.
wine:
	.ci/wine

# Run the tests for linux/arm64 under qemu.
arm64:
	.ci/arm64

# Simulate fresh seeds for an hour, or HOURS.
soak:
	go build -o bin/lab ./lab
	bin/lab swarm --for $(or $(HOURS),1)h --full-coverage

.PHONY: seeds
seeds: first = $(or $(SEED),$(shell date +%s))
# Run 1,000 fresh, repeatable seeds of whole nodes, or SEEDS from SEED on, and shrink a failure.
seeds:
	go run ./internal/tools/repeat -first $(first) -seeds $(or $(SEEDS),1000) -times $(or $(TIMES),1) -optimize ./test/faults -test.run KeepTheir -seed {}
	go run ./internal/tools/repeat -first $(first) -seeds $$((($(or $(SEEDS),1000) + 4) / 5)) -times $(or $(TIMES),1) -optimize ./leader -test.run NeverOverlap -first {} -seeds 1

.PHONY: headline
# Compare the headline benchmarks with the latest release, on a quiet machine; takes about 10 minutes.
headline:
	go run ./internal/tools/headline

.PHONY: everyday
# Print the table of everyday conditions beside the latest release, in virtual time; takes 10 to 20 minutes.
everyday:
	go run ./internal/tools/everyday

.PHONY: balancers
# Measure services behind HAProxy and nginx, as root on a quiet machine; takes about 25 minutes.
balancers:
	.ci/balancers figures

# Print the figures of the protocol, then those of other implementations.
bench:
	go test ./swim -run '^$$' -bench .
	cd test/implementations && go test -run '^$$' -bench .

lint: ## Run the linters of .golangci.yml on new code
	.ci/lint

.PHONY: package
package: ## Build bin/selkie.deb and bin/selkie.rpm for this machine's architecture, or ARCH
	deploy/package/build

.PHONY: vuln deploy release picture

# Look for known vulnerabilities in the published modules.
vuln:
	go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./... ./cmd/selkie/... ./leader/... ./memberlist/... ./prom/...
	cd selkiegrpc && GOWORK=off go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./...

# Run the manifests and the compose file on a real Kubernetes and Docker; needs root on Debian 12.
deploy:
	.ci/deploy

# Build and test the release VERSION in a clone; publishes nothing.
release:
	.ci/release $(VERSION)

# Run the demo, and draw it for the quick start.
picture:
	go build -o bin/ ./cmd/selkie ./internal/tools/demosvg
	bin/selkie demo | bin/demosvg >bin/demo.svg
	mv bin/demo.svg docs/figures/demo.svg

help: ## List these targets; .ci/README.md has the others
	@sed -nE 's/^([a-z0-9-]+):.*## (.*)/\1	\2/p' $(MAKEFILE_LIST) | expand -t 16
