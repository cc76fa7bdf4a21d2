# make          builds ./kevy
# make dist     writes binaries, a Debian package and container images into dist/ (docs/guides/install.md)
# make profile  measures which code is hot, for the compiler
# make ci       the gate, as CI runs it (installs Debian packages, needs root)
# make full     all other checks, which take hours; FOLDERS="log state" runs those that concern these folders
GO ?= go

# How long the tests below run. ORACLE_TIME=2h make oracle changes it for one run.
PACKAGES ?= ./...
ORACLE_TIME ?= 5m
KILL_ROUNDS ?= 100
PITR_TIME ?= 30m
PITR_POINTS ?= 200
RELAY_CHANGES ?= 1000000
RELAY_KILLS ?= 50
RELAY_STEPS ?= 300
FAILOVERS ?= 200
STORM_ROUNDS ?= 300
QUEUE_FAULTS ?= 100
LOAD_TIME ?= $(if $(BENCH_SHORT),5s,1h)
FUZZ_TIME ?= 60s
# The seed of the random tests. Without one, or with 0, make picks a new one. The commands show it.
SEED ?= 0
seed := $(or $(filter-out 0,$(SEED)),$(shell od -An -N3 -tu4 /dev/urandom | tr -d ' '))
# Which architecture of Linux make dist builds for. Without it: all, and macOS too.
ARCH ?=

.PHONY: all build dist profile test lint fuzz oracle kill pitr relay relay-kill tour drill clients examples packages bench compare ci clean
.PHONY: failover failover-long failover-storm failover-random failover-queue failover-resume failover-load cluster-storm cluster-long vet cross sweeps soak
.PHONY: full concurrent everything sweeps-storage sweeps-commands sweeps-history sweeps-replication sweeps-clients sweeps-manual

MODULES = . test/relay test/failover $(patsubst %/go.mod,%,$(wildcard examples/*/go.mod test/clients/*/go.mod))

# $(call each_module,COMMAND) runs the command in every module, also after it has failed in one.
each_module = @failed=0; for module in $(MODULES); do echo "$$module: $(1)"; (cd $$module && $(1)) || failed=1; done; exit $$failed

all: build

# With the profile the server needs 4 to 12 % less CPU, and the first build takes two minutes of CPU
# more. A plain go build goes without it. make dist and bench/compare.sh build with the same flags, so
# all three share the compiled packages.
build:
	CGO_ENABLED=0 $(GO) build -trimpath -pgo=cmd/kevy/server.pgo -o kevy ./cmd/kevy

profile:
	$(GO) test ./internal/server -run '^$$' -bench Mix -benchtime 1x -cpuprofile cmd/kevy/server.pgo -o /dev/null

dist:
	bash packaging/build.sh $(ARCH)

packages: dist
	bash test/packages/run

vet:
	$(call each_module,$(GO) vet ./...)

# after a command was added: its page of the reference, and the tests that go through the table of commands.
# Most of the time is compilation, which is faster with more memory, and without vet and debug information.
.PHONY: command
command: QUICK = GOGC=400 TESTS=quick $(GO) test -vet=off -ldflags=-w
command:
	REWRITE=1 $(QUICK) ./internal/command -run 'Doc|TestEvery|TestTable|TestOutcomes'
	$(QUICK) ./internal/testkit/writes ./internal/testkit/gate ./internal/testkit/oracle \
		./internal/history/undo/rules ./internal/bench/sweep -run 'TestEvery|TestBeforeTyped'

# golangci-lint includes go vet's checks
lint:
	@test -z "$$(gofmt -l .)" || { gofmt -l .; exit 1; }
	$(call each_module,golangci-lint run)

# the compiler and go vet for other platforms; the gate only checks the types (test/platforms)
cross:
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	GOOS=linux GOARCH=arm64 $(GO) vet ./...
	GOOS=freebsd GOARCH=amd64 $(GO) build ./...
	GOOS=windows GOARCH=amd64 $(GO) build . ./mirror ./kevytest ./kevyserve ./kevyarchive

# the embedded store beside other Go stores
.PHONY: bench-embedded
bench-embedded:
	$(GO) -C bench/embedded run .

# .ci/tiers lists the steps. Like the gate, they install what they need.
full:
	bash .ci/run full

soak: full

# every test, long ones too, under the race detector
test:
	TESTS=all $(GO) test -race -tags lockorder -timeout 2h $(PACKAGES)

# the tests that have a flag for their size, with more crashes, damage, seeds and cases. The simulated months
# and years have no such flag, and the step all runs them
sweeps: sweeps-storage sweeps-commands sweeps-history sweeps-replication sweeps-clients sweeps-manual

SWEEP = TESTS=all $(GO) test -count=1 -timeout 1h

sweeps-storage:
	$(SWEEP) ./log -log.crashes 3000
	$(SWEEP) ./state -tags invariants -run TestOverlappingViews -overlap.seeds 200 -overlap.from $(seed)
	$(SWEEP) ./internal/engine -skip TestMonth -storm 6000 -engine.crashes 3
	$(SWEEP) ./test/e2e/kept -kept.steps 400 -kept.seed $(seed)
	$(SWEEP) ./test/e2e/smalldisk -run TestSmallDisk -smalldisk.time 10m -smalldisk.seed $(seed)

sweeps-commands:
	$(SWEEP) ./internal/command -command.factor 5
	$(SWEEP) ./internal/script/lua -lua.cases 100000
	$(SWEEP) ./test/e2e/oldvalues -run TestModel -oldvalues.seed $(seed)

sweeps-history:
	$(SWEEP) ./internal/history -flips 2000
	$(SWEEP) ./internal/history/archive -skip 'TestYear|TestCostOfAMonth' \
		-flips 2000 -archive.stride 1 -archive.steps 500 -archive.seed $(seed)
	$(SWEEP) ./test/e2e/backup -run 'TestBrokenLink|TestLock' -backup.mb 1000 -backup.flushes 600
	$(SWEEP) ./internal/server -run Undo -undo.seeds 200
	$(SWEEP) ./internal/history/undo/rules -v -run Mutations -rules.mutations 50
	$(SWEEP) ./internal/history/undo/rules -run Laws -rules.histories 100000
	$(SWEEP) ./internal/history/incident -incident.seed $(seed)
	$(SWEEP) ./test/e2e/undos -undos.rounds 100 -undos.seed $(seed)

sweeps-replication:
	$(SWEEP) ./internal/replgroup -cluster.seeds 300
	$(SWEEP) ./internal/server -run TestCrowd -crowd.seeds 30 -crowd.seed $(seed)
	$(SWEEP) ./test/e2e/founding -founding.long
	$(SWEEP) ./test/e2e/replication -run TestSentinel -sentinel.kills 50
	$(SWEEP) ./test/e2e/replication -replication.seed $(seed)
	$(SWEEP) ./internal/testkit/oracle -run 'Migrate|Propagated' -migrate.seed $(seed) -propagated.seed $(seed)

sweeps-clients: build
	QUIET=600 bash test/clients/run ./kevy drill
	NAMED=1 bash test/clients/run ./kevy drill

sweeps-manual:
	$(SWEEP) ./test/e2e/manual -run TestBenchmarkCommands -manual.stores

# many clients on both backends, and many consumers of the feed, under the race detector
concurrent:
	$(SWEEP) -race -tags lockorder ./internal/server -run 'TestConcurrent$$|TestCrowd' -v \
		-concurrent.time 10m -concurrent.seed $(seed) -crowd.seeds 3 -crowd.seed $(seed)

# all features at once, on a server, a replica group and an embedded store. Each of the five tests takes
# more than half an hour; SELECT='-run TestGroup' runs one
SELECT ?=
everything:
	$(SWEEP) ./test/e2e/everything $(SELECT) -timeout 5h -v \
		-everything.seeds 30 -everything.time 1m -everything.seed $(seed)

# random commands and scripts on kevy and on redis-server, whose replies are compared
oracle:
	$(GO) test ./internal/testkit/oracle -count=1 -timeout 3h -run 'Stream|Scripts' -oracle.time $(ORACLE_TIME) \
		-oracle.seed $(seed) -v

# SIGKILL under load, so many rounds for each appendfsync policy
kill:
	TESTS=all $(GO) test ./test/e2e/killloop -count=1 -timeout 60m -kill.rounds $(KILL_ROUNDS) -kill.seed $(seed) -v

# restores to recorded cursors and times of a server under load
pitr:
	TESTS=all $(GO) test ./test/e2e/pitr -count=1 -timeout 2h -pitr.time $(PITR_TIME) -pitr.points $(PITR_POINTS) \
		-pitr.past $(PITR_POINTS) -pitr.seed $(seed) -v

# the relay with a server for each sink (CONTRIBUTING.md lists them), and a short kill test for each
relay:
	TESTS=all $(GO) -C test/relay test -count=1 -timeout 15m $(PACKAGES)

# the long kill test of the relay, with a new seed; PACKAGES=./postgres runs it for one sink
relay-kill:
	$(GO) -C test/relay test -count=1 -timeout 3h -p 1 -parallel 1 -run TestKill -v $(PACKAGES) \
		-kill.changes $(RELAY_CHANGES) -kill.kills $(RELAY_KILLS) -kill.steps $(RELAY_STEPS) -kill.seed $(seed)

# replica groups in network namespaces, under kills, pauses, partitions, stuck disks and wrong clocks; needs root.
# Also a cluster that grows and shrinks, with a failure at each step of a move. TESTS=gate runs only the core
failover:
	TESTS=$(or $(TESTS),all) $(GO) -C test/failover test -count=1 -timeout 20m

# the same with full sizes and times, and a new seed
failover-long:
	TESTS=all $(GO) -C test/failover test -count=1 -timeout 2h -parallel 2 -failover.long -failover.pause 20ms -failover.seed $(seed)

# faults that overlap, in five groups side by side; a probe checks the status, and an operator follows it.
# In three groups, a node often runs the last release
failover-storm:
	$(GO) -C test/failover test -count=1 -timeout 2h -run 'TestStorm$$' -v \
		-failover.mixed -failover.worlds 5 -failover.rounds $(STORM_ROUNDS) -failover.seed $(seed)

# random failovers under load, with a consumer of the feed and a relay
failover-random:
	$(GO) -C test/failover test -count=1 -timeout 2h -run TestRandomFailovers -v \
		-failover.long -failover.count $(FAILOVERS) -failover.seed $(seed)

# a job queue and subscribers on all primary ports, under random handovers, pauses and partitions
failover-queue:
	$(GO) -C test/failover test -count=1 -timeout 1h -run 'TestQueueLosesNoJob|TestHandOverLosesNoMessage' -v \
		-failover.long -failover.queue $(QUEUE_FAULTS) -failover.seed $(seed)

# how long writes pause after a kill of the primary, with few keys and with 10M keys
failover-resume:
	$(GO) -C test/failover test -timeout 1h -run '^$$' -bench Resume -benchtime 1x -v

# full load, which must cause no failover; BENCH_SHORT=1 runs it for a few seconds
failover-load:
	$(GO) -C test/failover test -timeout 0 -run '^$$' -bench FullLoad -benchtime 1x -failover.time $(LOAD_TIME)

# an operator grows and shrinks four clusters, restores groups and mistypes flags, while nodes fail.
# One node of each cluster runs the last release
CLUSTER_STEPS ?= 200
cluster-storm:
	$(GO) -C test/failover test -count=1 -timeout 2h -run TestClusterStorm -v \
		-failover.mixed -failover.clusters 4 -failover.steps $(CLUSTER_STEPS) -failover.seed $(seed)

# the cluster with every failure at every step of a move, restores to 50 random times, and a new seed
cluster-long:
	$(GO) -C test/failover test -count=1 -timeout 1h -parallel 1 -run 'TestClusterGrows|TestCheckCatchesABrokenMove' -v \
		-failover.long -failover.seed $(seed)

fuzz:
	bash .ci/fuzz $(FUZZ_TIME)

tour: build
	bash test/tour.sh ./kevy

drill: build
	bash test/drill.sh ./kevy

clients: build
	bash test/clients/run ./kevy

examples:
	STEPS=examples bash .ci/run

bench:
	$(GO) test -run '^$$' -bench . -benchmem ./...

compare:
	bash bench/compare.sh

ci:
	bash .ci/run

clean:
	rm -rf kevy dist bin/test
