# `make` alone prints each target with its comment.
.DEFAULT_GOAL := help
SHELL := /bin/bash

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
MODULE := github.com/wheelmq/wheelmq
# Nothing here is debugged, and packages compile side by side, so more threads for one package only cost CPU.
GCFLAGS := -dwarf=false -dwarflocationlists=false -c=1
# No message passes these packages, and they compile a third faster without inlining.
COLD_PACKAGES := admin cmd console control internal/app/operations internal/testing wheelmqtest
COLD_MODULES := gotest.tools go.opentelemetry.io/collector go.opentelemetry.io/otel go.yaml.in/yaml/v4 $(addprefix github.com/,spf13 \
	hashicorp prometheus/procfs chromedp felixge getkin go-json-experiment go-playground moby rhysd testcontainers)
# Go compiles a pattern of import paths anew for each package of each test, which takes minutes in all. A relative directory is
# cheap, and this one leads to / from wherever go runs.
ROOT := ../../../../../../../../../../../../../../../..
GOMODCACHE := $(shell go env GOMODCACHE)
not_inlined = '-gcflags=$(ROOT)$(1)...=$(GCFLAGS) -l'
# With the same flags everywhere, builds, linters and tests share compiled packages. -trimpath would end that for test/.
export GOFLAGS := $(shell go env GOFLAGS) -pgo=off '-gcflags=all=$(GCFLAGS)' \
	$(foreach dir,$(COLD_PACKAGES),$(call not_inlined,$(CURDIR)/$(dir)/)) $(foreach dir,$(COLD_MODULES),$(call not_inlined,$(GOMODCACHE)/$(dir)))
# The profile makes every package compile a second time, so only benchmarks and releases use it.
bench bench-more soak-timer: GOFLAGS += -pgo=auto
export CGO_ENABLED := 0
# No test may reach a cluster that the developer has saved.
export WHEELMQ_CONTEXTS_FILE := /dev/null
unexport WHEELMQ_CONTEXT
# However full other programs have made the disk, retention must not take the tests' messages.
export WHEELMQ_TEST_DISK := $(or $(TMPDIR),/tmp)
run: WHEELMQ_TEST_DISK :=
# Compilers and linters are faster with fewer collections. Tests must not inherit this, since they measure memory.
LINTER_GC := GOGC=400 GOMEMLIMIT=2GiB
COMPILE := -toolexec 'env GOGC=off GOMEMLIMIT=1GiB'
GO_GC := GOGC=800
BUILD := $(GO_GC) go build $(COMPILE)
# Saves tests CPU. Go's monitor thread naps for 20 µs at a time, and Linux may now stretch a nap by 500 µs.
THRIFTY := { echo 500000 >/proc/self/timerslack_ns; } 2>/dev/null;
GOTESTSUM := $(CURDIR)/bin/gotestsum
REPORTS := $(CURDIR)/bin/test-reports
LENGTH ?= -short
# Prints a line for each package, and then the failures. lint vets everything.
TEST = $(GO_GC) $(GOTESTSUM) --format-hide-empty-pkg --hide-summary skipped --jsonfile $$(mktemp $(REPORTS)/XXXXXX) -- \
	$(COMPILE) -exec 'env -u GOGC' $(LENGTH) -count=1 -vet=off -timeout $(if $(LENGTH),30m,60m)
SUITE = cd test && WHEELMQ_BIN=$(BIN) $(TEST)
RACE = CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(TEST) -race -short -parallel 4
SLOWEST := echo "The slowest tests:" && cat $(REPORTS)/* | $(GOTESTSUM) tool slowest --num 10
BIN := $(CURDIR)/bin/wheelmq
RACE_BIN := $(CURDIR)/bin/wheelmq-race
QEMU := qemu-aarch64-static
# QEMU gives SIGBUS no address, cannot map terabytes, and ignores MADV_RANDOM.
NOT_EMULATED := TestStore_CutFile_|TestCutLogFile_|TestBrokenStore_|TestOS_NoSpace_|TestQueue_AShortOne
# The tests go back to this release, and upgrade from it.
LAST_RELEASE := 99f2919a
OLDER_BIN := $(CURDIR)/bin/wheelmq-$(LAST_RELEASE)
# Pinned separately from the server's dependencies.
STATICCHECK := go tool -modfile=$(CURDIR)/tools/lint.mod staticcheck
MODULES := . test test/lifecycle/testdata/golang wheelmqcontainer tools/release/image
# Each package that has a fuzz target.
FUZZED = $(sort $(dir $(shell grep -rl --include="*_test.go" --exclude-dir={bin,test} "^func Fuzz" .)))
FUZZTIME := 5m
# Each package whose code or tests start a goroutine.
CONCURRENT = $(sort $(dir $(shell grep -rlE --include="*.go" --exclude-dir={bin,test,tools,testdata,wheelmqcontainer} '^\s+go \w|\.Go\b' .)))
# The race detector makes these too slow for every change. The explorer and the proxy's tests race whole servers instead.
RACED_AT_NIGHT := ./broker/ ./broker/bulk/ ./cmd/wheelmq/ ./internal/app/node/
RACED ?= -skip 'PowerCut|Corruption|Simulation|Crash|Damage|FullDisk' $(filter-out $(RACED_AT_NIGHT),$(CONCURRENT))
# In start order, slowest first.
SLOW_UNITS := ./internal/app/node ./broker ./cmd/wheelmq ./store ./proxy
SUITES := ./java ./compat ./cpp ./proxy ./auth ./mqadmin ./cases ./crash ./readme ./metrics ./peer ./cli ./golden/... ./sqlfilter ./wire
# Suites for features that RocketMQ lacks.
TESTING := ./junit ./schema ./pace ./console ./promise ./faults ./embed ./virtual/... ./testapi ./proxy/replay ./proxy/reports
# The suites of make test, and the rest.
CLIENTS := ./java ./compat ./cases ./golden/... ./wire
OTHERS := ./readme ./mixed ./kubernetes ./chaos ./ha/... ./release ./bench ./interchange ./backup $(filter-out ./readme $(CLIENTS),$(TESTING) $(SUITES))
# About two minutes of the explorer.
HISTORIES ?= 160
# Suites tested in parallel. They mostly wait, so this exceeds the number of CPUs.
AT_ONCE := 3

help: ## this list
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 18

run: build ## build and run name server and broker in one process
	$(BIN) serve

build: ## bin/wheelmq, one static binary
	$(BUILD) -ldflags '-s -w -X $(MODULE)/internal/buildinfo.version=$(VERSION)' -o $(BIN) ./cmd/wheelmq

deps: # install the tools that the tests need (on Debian, as root)
	@tools/install-deps.sh

PYTHON_LINTERS := $(CURDIR)/bin/python-linters
LINTED_PYTHON := test/lifecycle/testdata/python

$(PYTHON_LINTERS)/ready: tools/lint-requirements.txt
	python3 -m venv --clear $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check --no-compile -r $<
	touch $@

.PHONY: lint-python
lint-python: $(PYTHON_LINTERS)/ready
	$(PYTHON_LINTERS)/bin/ruff check --no-cache $(LINTED_PYTHON)
	$(PYTHON_LINTERS)/bin/mypy --strict --ignore-missing-imports --cache-dir $(PYTHON_LINTERS)/cache $(LINTED_PYTHON)

lint: lint-python ## gofmt, go vet, staticcheck, actionlint, shellcheck, ruff, mypy
	shellcheck --shell=bash test/readme/testdata/reader.sh
	shellcheck deploy/rocketmq/bin/* tools/release/debian/root.sh test/release/testdata/first-message.sh test/release/testdata/setups/*
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 -shellcheck= .github/workflows/test.yml
	@test -z "$$(gofmt -l . | tee -a /dev/stderr)"
	export $(LINTER_GC); for module in $(MODULES); do (cd $$module && go vet ./... && $(STATICCHECK) ./...) || exit; done

compile: # the binary's last packages compile one by one, so the tests' own packages fill the idle CPUs
	$(BUILD) ./... go/types net/http/httptest pgregory.net/rapid

reports: # build the test runner, and drop the reports of the last run
	@$(BUILD) -modfile=tools/lint.mod -o $(GOTESTSUM) gotest.tools/gotestsum
	@rm -rf $(REPORTS) && mkdir -p $(REPORTS)

# The same histories in every run. make crash draws new ones.
test test-short ci test-all: export RAPID_SEED ?= 1
test: compile build reports ## unit and client tests; needs only Go, and uses a JDK if it finds one
	$(MAKE) -j 2 units clients
	@command -v javac >/dev/null && command -v mvn >/dev/null || echo "Left out: the Java clients, which need a JDK and Maven."
	@echo "Left to make ci: lint, the race detector, and in test/: $(OTHERS)"
	@$(SLOWEST)

units:
	$(THRIFTY) $(TEST) -p 4 -parallel 4 $(SLOW_UNITS) ./...

clients:
	$(THRIFTY) $(SUITE) -p 2 $(CLIENTS)
	$(SUITE) -run Import_Recorded ./interchange

ci test-all: export WHEELMQ_REQUIRE_JAVA := 1
ci test-all: export WHEELMQ_CHROMIUM ?= chromium
ci: deps test ## what every change must pass: adds lint, the race detector and the other suites, and installs what they need
	$(MAKE) -j 2 other-tests meanwhile
	WHEELMQ_BIN=$(BIN) go test -C test/bench $(COMPILE) -vet=off -run '^TestCounts$$' # alone: periodic work adds to the counts of a slow run
	$(THRIFTY) $(SUITE) -parallel 2 ./lifecycle # alone: its clients keep their default timeouts
	$(SUITE) ./abuse # alone: its floods would slow the others down
	@cat $(REPORTS)/* | go run ./tools/skips test/skips.txt
	@$(SLOWEST)

other-tests: $(OLDER_BIN)
	export WHEELMQ_OLDER_BIN=$(OLDER_BIN); $(SUITE) -p $(AT_ONCE) -skip '^TestCounts$$' $(OTHERS)
	$(THRIFTY) $(TEST) ./internal/testing/explorer -histories $(HISTORIES)
	$(RACE) $(RACED)

# The source stays outside the tree, which lint walks meanwhile. Without optimization the build takes half the time.
$(OLDER_BIN):
	source=$$(mktemp -d) && trap 'rm -r $$source' EXIT && git archive $(LAST_RELEASE) | tar -x -C $$source && \
	go build -C $$source $(COMPILE) -buildvcs=false -gcflags '$(MODULE)/...=-N -l $(GCFLAGS)' -o $@ ./cmd/wheelmq

meanwhile: # takes the time in which the other tests wait
	CGO_ENABLED=1 nice -n 19 go build $(COMPILE) -race ./internal/app/node
	nice -n 19 $(MAKE) lint

test-all: export LENGTH :=
test-all: export HISTORIES := 2000 -seed 0
test-all: export RACED := ./...
test-all: ci ## the nightly run: every test at full length, fuzzing, and the race detector in every package and in the binary
	$(MAKE) fuzz FUZZTIME=30s
	CGO_ENABLED=1 go build $(COMPILE) -race -o $(RACE_BIN) ./cmd/wheelmq
	cd test && WHEELMQ_BIN=$(RACE_BIN) $(TEST) -p 2 ./cases ./golden/...

test-short: build reports units ## make test without the clients that need Java or much time
	$(SUITE) ./wire ./cases ./cli ./golden/...

test-peer: deps ## the same suites against the real RocketMQ 5.5.0, and both servers on one store and in one group
	cd test && WHEELMQ_REQUIRE_JAVA=1 WHEELMQ_TARGET=peer go test -p 1 -count=1 -timeout 40m $(SUITES)
	cd test && WHEELMQ_REQUIRE_JAVA=1 go test -count=1 -timeout 60m ./interchange
	cd test && WHEELMQ_TARGET=peer go test -count=1 -timeout 60m -parallel $(AT_ONCE) -v ./ha

test-grpc: deps build ## all eight official gRPC clients in all three arrangements; needs cargo
	cd test && WHEELMQ_REQUIRE_JAVA=1 WHEELMQ_GRPC_CLIENTS=all WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 40m ./proxy/...

.PHONY: test-lifecycle
test-lifecycle: deps build ## seven default clients through deploys and maintenance; WHEELMQ_TARGET=peer for RocketMQ, RECORD=1 to update the manual
	$(THRIFTY) cd test && WHEELMQ_REQUIRE_JAVA=1 WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 90m -parallel 2 -v ./lifecycle $(if $(RECORD),-record)

test-kubernetes: deps build $(OLDER_BIN) ## the chart on a real control plane: thirty rolling updates under Java producers; needs micromamba
	$(THRIFTY) cd test && WHEELMQ_BIN=$(BIN) WHEELMQ_OLDER_BIN=$(OLDER_BIN) go test -count=1 -timeout 60m -parallel 6 -v ./kubernetes -control-plane

test-generated: deps build ## Go, Python and TypeScript clients that are generated from the OpenAPI document
	cd test && WHEELMQ_REQUIRE_JAVA=1 WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 30m ./schema -run Generated -generated

test-arm64: ## the store's tests and test/cases for linux/arm64; needs qemu-user-static
	GOARCH=arm64 go build $(COMPILE) -o $(BIN)-arm64 ./cmd/wheelmq
	printf '#!/bin/sh\nexec $(QEMU) $(BIN)-arm64 "$$@"\n' >$(BIN)-qemu && chmod +x $(BIN)-qemu
	GOARCH=arm64 go test -exec $(QEMU) -short -count=1 -timeout 30m -skip '$(NOT_EMULATED)' ./store/...
	cd test && WHEELMQ_BIN=$(BIN)-qemu go test -short -count=1 -timeout 30m -parallel 6 -skip '$(NOT_EMULATED)' ./cases

release: ## binaries, packages, images and Maven artifacts in dist/; publishes nothing (see docs/reference/packages.md)
	tools/release/build.sh

image: ## the image that replaces apache/rocketmq, for this machine, in dist/; BINARY=bin/wheelmq saves compiling
	tools/release/build.sh image

bench-image: deps build ## time and memory from the start scripts to a first message, beside RocketMQ
	cd test && WHEELMQ_BENCH=1 WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 30m -v ./release -run FirstMessage

test-release: release ## install, upgrade and remove each of them; needs root on Debian
	cd test && WHEELMQ_DIST=$(CURDIR)/dist go test -count=1 -timeout 60m -v ./release

crash: build ## 200 random kills, kills amid 300,000 due timers, a million popped messages, 20,000 simulated power cuts of the store and of timers' files, 10,000 crashes of timers
	cd test && WHEELMQ_CRASH_KILLS=200 WHEELMQ_CRASH_BURST=300000 WHEELMQ_POP_MESSAGES=1000000 WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 60m -v ./crash -seed 0
	WHEELMQ_CRASH_CLONES=20000 go test -count=1 -timeout 120m -v -run TestPowerCut ./store ./store/timer
	WHEELMQ_CRASH_HISTORIES=2500 go test -count=1 -timeout 120m -run Crash ./broker/timer
	go test -count=1 -timeout 60m -v -run TestTransaction_Many ./broker -transactions 100000

chaos: ## 300 rounds of faults in clusters under traffic, with limits on the waits of default clients
	cd test && go test -count=1 -timeout 120m -parallel 2 -v ./chaos -rounds 300 -seed 0 -plant -clients -lanes

test-monitoring: build bin/otelcol/otelcol ## dashboards and alerts over a group of three, scraped and pushed; needs prometheus on the PATH
	cd test && WHEELMQ_BIN=$(BIN) WHEELMQ_OTELCOL=$(CURDIR)/bin/otelcol/otelcol go test -count=1 -v -run Monitoring ./metrics

bin/otelcol/otelcol: test/metrics/testdata/collector-build.yaml | build
	go run go.opentelemetry.io/collector/cmd/builder@v0.165.0 --config $<
	rm $(@D)/*.go # lint would read them

abuse: build ## twenty minutes of stalled readers, unfinished and oversized requests and floods under 512 MiB, beside an honest client
	cd test && WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 40m -v ./abuse -length 20m

pace: build ## twelve minutes on a quiet machine: 200,000 messages pass a limit of 1,000 a second, with the official clients
	cd test && WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 40m -v ./pace -run Timed -timed 200000

simulate: ## 100,000 simulated schedules of faults against the rules of controller, roles, lease and truncation
	go test -count=1 -timeout 30m -v -run Simulation ./broker/replica -schedules 100000

BENCH = cd test && WHEELMQ_BENCH=1 WHEELMQ_BENCH_QUICK=$(QUICK) WHEELMQ_BIN=$(BIN) go test -C bench -timeout 120m

bench: deps build ## the table of docs/internals/benchmarks.md, beside a warmed-up RocketMQ; QUICK=1 for a rough one
	$(BENCH) -run '^TestTable$$'

budgets: deps build ## count the instructions and system calls for each message, and make them the budgets
	$(BENCH) -run ^TestCounts -write-budgets

profile: build ## renew cmd/wheelmq/default.pgo, the CPU profile that guides the compiler
	$(BENCH) -run ^TestProfile -profile $(CURDIR)/cmd/wheelmq/default.pgo

bench-more: deps build ## all other benchmarks
	go test -run xxx -bench . -benchmem ./remoting ./store ./broker/... ./server
	$(BENCH) -v -skip '^Test(Table|Counts)$$'

soak-timer: build ## 100 million pending timers: memory, disk, restarts; an hour and 40 GB of disk (see docs/internals/benchmarks.md)
	cd test && WHEELMQ_SOAK=1 WHEELMQ_BIN=$(BIN) go test -count=1 -timeout 12h -v -run TestSoakTimer ./bench

fuzz: ## each fuzz target for FUZZTIME (5m), two at a time
	@tools/fuzz.sh $(FUZZTIME) $(FUZZED)

docs: ## regenerate the pages of docs/reference that come from the code
	go run ./tools/docs
	go test ./internal/app/docs ./cmd/wheelmq -run TestReference -update-docs

clean: ## remove build output and the default store directory
	rm -rf bin dist wheelmq-data

.PHONY: help run build deps lint compile reports test units clients ci other-tests meanwhile test-all test-short test-peer test-grpc test-generated test-kubernetes test-monitoring test-arm64 crash chaos abuse pace simulate bench budgets profile bench-more soak-timer fuzz docs clean release image bench-image test-release
