# ringbin: `make dev` is a running cluster, `make test` tries each part of the program, `make help` lists the rest.

GO       ?= go
PREFIX   ?= /usr/local
LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
FUZZTIME ?= 60s
SEED     := $(or $(SEED),$(RINGBIN_CHAOS_SEED),$(shell date +%s))

export GO PREFIX DESTDIR VERSION TARGETS

# Every go command below gets the flags of `make build`, also those that scripts and tests run, so all of them share
# compiled packages. Without the paths of this clone in them, the packages serve other clones, too.
# The program and the tests are linked without debug information, so compiling it would only slow both steps.
TAGS := $(shell GO='$(GO)' sh cmd/ringbin/package/tags.sh)
export GOFLAGS := $(strip -trimpath -tags=$(TAGS) -gcflags=all=-dwarf=false $(GOFLAGS))

.PHONY: help changed docs dev build install dist boxes try-containers try-kubernetes try-install try-cluster try-postfix drill test check race race-quick precompile lint mistakes chaos soak matrix mutants sim power-cuts growths histories moments stops screens images fixtures floor upgrade suites bench compare scale fuzz clean

dev: build ## three nodes on loopback, with an account and its keys
	./bin/ringbin dev --data-dir ./dev

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-14s %s\n", $$1, $$2 }' Makefile

build: ## the program, as bin/ringbin
	sh cmd/ringbin/package/build.sh bin/ringbin

install: ## program, manual, completions and systemd unit below DESTDIR and PREFIX; builds what is missing
	test -x bin/ringbin || $(MAKE) build
	sh cmd/ringbin/package/install.sh bin/ringbin

dist: ## archives, packages, container images and checksums in dist/, for all systems or those in TARGETS; IMAGES= omits the images
	sh cmd/ringbin/package/dist.sh

boxes: ## as root, downloads the Debian system in which tests run Podman, Kubernetes and systemd
	testcluster/internal/box/prepare.sh all

# Only these two targets pass the variable on, so that make check starts no containers.
unexport RINGBIN_CONTAINERS
CONTAINER_TESTS := $(GO) test -vet=off -count=1 -v -parallel 4 -timeout 60m

try-containers: ## the images and compose.yaml in real containers; RINGBIN_CONTAINERS selects docker, podman or box
	RINGBIN_CONTAINERS=$(or $(RINGBIN_CONTAINERS),auto) $(CONTAINER_TESTS) $(TEST_FLAGS) ./testcluster/containers ./testcluster/internal/box

try-kubernetes: ## the chart on real kubelets; needs make boxes, and the programs that .ci/release installs
	RINGBIN_CONTAINERS=box RINGBIN_KUBERNETES=1 $(CONTAINER_TESTS) -run '^TestKubernetes' ./testcluster/containers

try-install: ## the commands of docs/start/install.md and the units, under real systemd; needs make boxes
	sh cmd/ringbin/package/try/try.sh $(LAST_RELEASE) $(REFUSED_RELEASE)

try-cluster: ## the commands of docs/start/cluster.md and others, on machines that are network namespaces
	RINGBIN_MACHINES=1 $(GO) test -vet=off -count=1 -v -parallel 3 -timeout 20m -run 'Machines$$' ./testcluster/manual

try-postfix: ## as root, login links through Debian's Postfix in every mode, and its outage; needs postfix, sasl2-bin and libsasl2-modules
	RINGBIN_POSTFIX=1 $(GO) test -vet=off -count=1 -v -exec 'unshare --net --pid --fork --mount-proc --kill-child' ./testcluster/postfix

DRILL ?= full
drill: ## the manual's recovery procedures on mounted disks that fail; DRILL=short runs each once, and TRIALS=REGEXP selects some
	RINGBIN_MACHINES=1 RINGBIN_DRILL=$(DRILL) $(GO) test -vet=off -count=1 -v -parallel 6 -timeout 60m -run '^TestDrill$$/($(TRIALS))' ./testcluster/manual

# A long test skips itself unless this variable is set (see testcluster/testenv). Only `make test` omits long tests.
export RINGBIN_TEST_LONG := 1

# Tests of clusters wait most of the time, so more tests and packages run concurrently than there are cores.
# `make lint` vets the code. A compiler that seldom collects its garbage needs a fifth less time.
AT_ONCE   := $(shell expr $$(getconf _NPROCESSORS_ONLN) + 1)
ALL_TESTS := $(GO) test -vet=off -toolexec 'env GOGC=1000 GOMEMLIMIT=1500MiB' -p $(AT_ONCE) -parallel 4 -timeout 60m $(TEST_FLAGS)

# Pebble calls C, so Go would run the system's linker after its own for most tests. Only ringbin's own C code needs that.
# The other tests need nothing from libgcc, whose search reads every relocation again.
ifeq ($(shell $(GO) env GOOS GOARCH 2>/dev/null),linux amd64)
OWN_C_CODE := ./cmd/ringbin $(addprefix ./cmd/ringbin/internal/,largepages mallocpolicy timerslack)
ONE_LINKER := -ldflags='-linkmode=internal -libgcc=none' $(OWN_C_CODE:%=-ldflags=%=)
endif

# These packages only measure or test ringbin, and each of their tests would link nearly all of it.
TEST_TOOLS := /cmd/(compare|scale|internal/(bench|powercuts|slowdisk))$$|/testcluster/(client|containers|dialogue|internal/box|internal/replay|soak|suites|workload)$$

# go test reports packages in the order of its arguments. The small packages of storage come first, for early output.
# The tag "quick" omits files that only long tests need, and the tests of node for which api would be compiled twice.
# GOGC saves CPU time. make check runs the same tests without it, as production does.
test: export RINGBIN_TEST_LONG := 0
test: export RAPID_CHECKS ?= 20
test: export GOGC ?= 400
test: ## the quick tests, with 20 instead of 100 cases for each property test
	@sh testcluster/needs.sh
	@echo "Running the quick tests. The first run also compiles the dependencies, which takes a few minutes."
	@packages=$$($(GO) list ./storage/... ./cluster/... ./testcluster/... ./...) && \
		$(ALL_TESTS) $(ONE_LINKER) -tags=$(TAGS),quick $$(echo "$$packages" | grep -Ev '$(TEST_TOOLS)')
	@echo "The quick tests passed. make changed checks a change, and .ci/run runs everything that it must pass."

# The slowest packages start first, so that the others run beside them.
# PACKAGES itself must keep its value, because make dist reads its formats there.
CHECKED := $(or $(PACKAGES),./testcluster/... ./...)

check: ## all tests, quick and long, or those of PACKAGES
	@sh testcluster/needs.sh
	@$(ALL_TESTS) $(ONE_LINKER) $(CHECKED)

changed: ## lint, and all tests of the packages that differ from the upstream branch, or from the commit BASE
	@.ci/changed $(BASE)

race race-quick: export RINGBIN_TEST_SCALE ?= 3

# Under the race detector one cluster keeps a core busy. With more tests at once than cores, nodes miss Raft's timeouts.
race: ## all tests, or those of the packages RACE_LONG, with the race detector, which makes them several times slower
	$(ALL_TESTS) -race -p 2 -parallel $$(($(AT_ONCE) / 2)) -timeout 600m $(or $(RACE_LONG),./testcluster/... ./...)

# On one thread, because Go 1.26 can crash if the race detector runs the timers of a synctest bubble on two.
# One test at a time, because one that computes would take that thread from the nodes of another.
STANDBY_SIMS  := ./testcluster/internal/secondsite
RACE_PACKAGES ?= ./storage/... ./cluster/... ./node/... $(STANDBY_SIMS)
RACE_QUICK    := -race -tags=$(TAGS),quick $(RACE_PACKAGES)

race-quick: export RINGBIN_TEST_LONG := 0
race-quick: export RAPID_CHECKS ?= 20
race-quick: ## the quick tests of RACE_PACKAGES with the race detector
	$(ALL_TESTS) -p 2 -cpu 1 -parallel 1 $(RACE_QUICK)

precompile: export GOGC := 300
precompile: ## fills the build cache for the targets that compile with other flags or from other sources
	$(GO) list -export ./cmd/ringbin >/dev/null
	$(WITH_RELEASE) $(LAST_RELEASE) true
	$(GO) list -export -test $(RACE_QUICK) >/dev/null

# The linter opens files with cgo at the path where they were compiled, which can be another clone. A compiler flag that
# has no effect, but differs between clones, keeps only those packages from being shared.
lint: export GOFLAGS += -gcflags=ringbin/cmd/ringbin/internal/...=-D=clone$(firstword $(shell pwd -P | cksum))
lint: ## the linters, and the rules for imports, chains of errors, error codes and their messages, documented limits, the Go API and the OpenAPI files
	$(GO) test -C .ci/rules .
	$(GO) run -C .ci/rules . errors
	$(GO) run -C .ci/rules . codes
	$(GO) run -C .ci/rules . messages
	$(GO) run -C .ci/rules . limits
	$(GO) run -C .ci/rules . api
	.ci/openapi/check
	$(GO) run $(LINT) run ./...

CHAOS_TIME ?= 60s
RETRIED_WRITES ?= 10000
# make check skips the tests in CHAOS_ONLY or runs them briefly. It runs those in CHAOS_ALSO just as make chaos does.
CHAOS_ONLY  := TestChaos$$|TestChaosBilling|TestChaosRetries|TestRetries|TestExpiry|TestGossip|TestBridge|TestLeaderAmong|TestClocksJump|TestRemovedNodeComes|TestUnknownNodeIsIgnored|TestWipedAndRotten
CHAOS_ALSO  := TestSimPartialFailures|TestSimNoElectionWithoutFault|TestStrongReads|TestBurnRaces|TestEachPutIsOneVersion|TestWrongClockExpiresNoLock
CHAOS_TESTS := $(CHAOS_ONLY)$(if $(CHAOS_ALSO),|$(CHAOS_ALSO))

mistakes: ## RINGBIN_MISTAKES random sequences of an operator's mistakes, in virtual time; a part of make chaos
	RINGBIN_CHAOS_SEED=$(SEED) RINGBIN_MISTAKES=$(or $(RINGBIN_MISTAKES),200) $(GO) test -C testcluster/mistakes -vet=off -count=1 -timeout 120m $(TEST_FLAGS)

chaos: mistakes ## faults under load for CHAOS_TIME, RETRIED_WRITES writes over a breaking link, all checks, and a summary; the seed is printed and may be given
	@echo "seed $(SEED)"
	RINGBIN_CHAOS_SEED=$(SEED) RINGBIN_CHAOS_TIME=$(CHAOS_TIME) RINGBIN_RETRIED_WRITES=$(RETRIED_WRITES) \
		$(GO) test -vet=off -count=1 -v -timeout 120m -run '$(CHAOS_TESTS)' ./testcluster

SOAK_TIME ?= 20m

soak: ## real processes through a year of steady load in SOAK_TIME, all checks, and a summary
	@echo "seed $(SEED)"
	$(GO) test -vet=off -count=1 -v -run TestReplacementNeedsOneSnapshot ./testcluster
	RINGBIN_CHAOS_SEED=$(SEED) RINGBIN_SOAK_TIME=$(SOAK_TIME) $(GO) test -vet=off -count=1 -v -timeout 120m -run '^TestSoak$$' ./testcluster/soak

matrix: ## each fault alone on leader, follower and owner, then random pairs
	@echo "seed $(SEED)"
	RINGBIN_CHAOS_SEED=$(SEED) RINGBIN_MATRIX=1 $(GO) test -vet=off -parallel 4 -count=1 -v -timeout 180m -run TestFaultMatrix ./testcluster

docs: ## the pages in docs/reference, from the program, and the Kubernetes manifest, from the chart
	RINGBIN_DOCS=1 $(GO) test -vet=off -count=1 -run 'TestReferenceIsCurrent|TestHeaderPageIsCurrent|TestManifestIsCurrent' ./cmd/ringbin ./api ./testcluster/manual

mutants: ## deliberate bugs, enabled one by one: a test must catch each
	RINGBIN_MUTANTS=$(or $(RINGBIN_MUTANTS),all) $(GO) test -vet=off -count=1 -v -parallel $(AT_ONCE) -timeout 180m -run '^TestMutants$$' ./testcluster/internal/mutants

POWER_CUTS ?= 100
UNDO_RACES ?= 20

sim: ## whole nodes in virtual time, with power losses, for CHAOS_TIME; at least POWER_CUTS cuts each during erasure coding and appends to the log, and UNDO_RACES undos
	RINGBIN_POWER_CUTS=$(POWER_CUTS) RINGBIN_UNDO_RACES=$(UNDO_RACES) RINGBIN_CHAOS_TIME=$(or $(CHAOS_TIME),60s) $(GO) test -vet=off -count=1 -v -timeout 180m $(TEST_FLAGS) -run '^TestSim' ./testcluster $(STANDBY_SIMS)

GROWTHS ?= 1000

growths: ## as root, adds nodes to real processes on full volumes; then GROWTHS simulated growths with power cuts and the loss of a node or a drive
	RINGBIN_GROWTHS=$(GROWTHS) $(GO) test -vet=off -count=1 -v -timeout 60m -run '^TestAddedNodesRelieveFullVolumes$$' ./testcluster
	RINGBIN_GROWTHS=$(GROWTHS) $(GO) test -vet=off -count=1 -v -timeout 180m -run '^TestSimFullClusterGrows$$' ./testcluster

HISTORIES ?= 1000

histories: ## HISTORIES random histories with restores and undos: deleted data must return, and no withdrawn access
	RINGBIN_HISTORIES=$(HISTORIES) $(GO) test -vet=off -count=1 -v -timeout 180m -run '^TestSimGoingBack$$' ./testcluster

FOLLOW_RUNS ?= 100

moments: ## restores 20 random moments of a journal and of a restic repository, and follows FOLLOW_RUNS simulated clusters through faults
	RINGBIN_MOMENTS=20 $(GO) test -vet=off -count=1 -v -timeout 30m -run 'TestRestoredMomentsMatchJournal|TestResticAtAnyMoment' ./cmd/ringbin
	RINGBIN_FOLLOW_RUNS=$(FOLLOW_RUNS) $(GO) test -vet=off -count=1 -v -timeout 180m -run '^TestSimFollowing$$' ./testcluster

CLEAN_STOPS ?= 100

stops: ## stops simulated clusters under load, CLEAN_STOPS times in each way, and compares their continuous backups with the acknowledged writes
	RINGBIN_CLEAN_STOPS=$(CLEAN_STOPS) $(GO) test -vet=off -count=1 -v -timeout 180m -run '^TestSimCleanStops$$' ./testcluster

screens: ## every page in a real browser, in all sizes and schemes; pictures in testdata/screens of each package
	RINGBIN_SCREENS=1 $(GO) test -vet=off -count=1 -v -timeout 60m -run 'InBrowser|FitsScreens' ./api ./api/paste69/pages ./api/pastewizard ./testcluster

images: ## the screenshots in docs/images
	RINGBIN_IMAGES=1 $(GO) test -vet=off -count=1 -v -run TestManualScreenshots ./api

# The last release runs beside this version. The one before it is below the floor, so this version must refuse to run beside it.
LAST_RELEASE    := f1a9cef9
REFUSED_RELEASE := 0b7e62e4
WITH_RELEASE    := GO=$(GO) sh testcluster/release/with-release.sh

fixtures: ## data written by RELEASE, kept as test data: run it once for each release, see docs/internals/development.md
	RINGBIN_FIXTURES=1 $(WITH_RELEASE) $(or $(RELEASE),$(error RELEASE=... must name a commit or tag)) $(GO) test -vet=off -count=1 -v -timeout 20m -run TestMakeFixtures ./testcluster/release

floor: ## the upgrades from the release before the last, and the mistakes beside them; a part of make upgrade
	$(WITH_RELEASE) $(REFUSED_RELEASE) sh -c 'RINGBIN_REFUSED_BIN=$$RINGBIN_RELEASE_BIN $(WITH_RELEASE) $(LAST_RELEASE) \
		$(GO) test -vet=off -count=1 -v -timeout 30m -run "^TestUpgradeFromBelowFloor" ./testcluster/release'

upgrade: floor ## both ways to upgrade, and the dialogues, commands and Go program of the last release
	$(WITH_RELEASE) $(LAST_RELEASE) \
		$(GO) test -vet=off -count=1 -v -timeout 30m -run '^TestUpgrade' -skip '^TestUpgradeFromBelowFloor' ./testcluster/release
	$(WITH_RELEASE) $(LAST_RELEASE) \
		$(GO) test -vet=off -count=1 -parallel 4 -timeout 20m $(TEST_FLAGS) -run '^TestDialogues' ./api/hashbin ./api/paste69 ./api/jsonbin ./api/pastewizard ./api/s3

CUTS ?= 120
# In a mount namespace of their own, the disks of an interrupted test vanish with it.
OWN_MOUNTS = $(shell unshare --mount true 2>/dev/null && echo unshare --mount)

power-cuts: ## as root, CUTS power cuts of real processes on ext4 and XFS, also beside the last release; the seed is printed and may be given
	@echo "seed $(SEED)"
	RINGBIN_CHAOS_SEED=$(SEED) RINGBIN_CUTS=$(CUTS) $(WITH_RELEASE) $(LAST_RELEASE) \
		$(OWN_MOUNTS) $(GO) test -vet=off -count=1 -v -timeout 180m $(TEST_FLAGS) ./cmd/internal/powercuts

MINIO ?= $(shell command -v minio)

suites: ## runs the installed S3 clients, compares S3 with the program MINIO, imports from the installed S3 servers, and runs public test suites with a clone of Ceph's s3-tests in S3_TESTS; SUBJECT runs a part, such as import, and SOURCES limits the servers
	sh testcluster/suites/run.sh '$(MINIO)' '$(S3_TESTS)' '$(SUBJECT)'

BENCH_RUNS ?= 3
COMPARE    ?= -page docs/reference/performance.md,cmd/compare/README.md
COMPARER   := ./cmd/compare

bench: build ## measures single requests on one node and on three nodes BENCH_RUNS times; needs no other programs
	$(GO) build -o bin/compare $(COMPARER)
	bin/compare -runs $(BENCH_RUNS) -systems ringbin-1,ringbin-3 -jobs idle,requests -out bin/bench.json

compare: build ## measures ringbin beside the installed S3 servers and the program BASELINE, and updates docs/reference/performance.md and cmd/compare/README.md unless COMPARE has other flags, such as -help
	$(GO) build -o bin/compare $(COMPARER)
	sh $(COMPARER)/isolate.sh bin/compare -runs $(BENCH_RUNS) -baseline '$(BASELINE)' $(COMPARE)

OBJECTS ?= 1e5 1e6

scale: build ## fills three nodes with each number of OBJECTS, and measures how their costs grow; SCALE has further flags, such as -help
	$(GO) build -o bin/scale ./cmd/scale
	bin/scale -objects '$(OBJECTS)' $(SCALE)

fuzz: ## each fuzzer for FUZZTIME
	@sh testcluster/fuzz.sh $(FUZZTIME)

clean: ## removes bin and dist
	rm -rf bin dist
