# The test suites, benchmarks and fuzzers. The Makefile includes this file.

# `prebuilt` accepts every supported version of a server. `newest` requires the newest tested versions, as all other
# suites do.
SERVERS ?= prebuilt
export TESTKIT_SERVERS = newest
test-unit test-apiserver test-shared bench-replay: export TESTKIT_SERVERS = $(SERVERS)

##@ The two tiers of tests

# Defines the shell function `each TARGET...`, which runs every target even if one fails, and prints the seconds of each.
EACH = each() { local suite began code=0; for suite; do began=$$SECONDS; \
	$(MAKE) --no-print-directory --keep-going $$suite || code=1; echo "make $$suite took $$((SECONDS - began)) s"; done; return $$code; }

.PHONY: test-ci
test-ci: ## The checks and suites that CI runs on every push
	@($(call packages,curl,curl)) || true; $(MAKE) --no-print-directory ci-prerequisites
	@$(EACH); each fmt-check deny verify lint test test-extended test-isolation test-shared test-side-by-side test-membership-main test-oldest

.PHONY: test-all
test-all: export SERVERS := newest
test-all: node-packages ## Every suite, as the nightly workflow runs them (needs root; more than three hours)
	@$(if $(VERNEMQ),,trap 'echo "make test-vernemq did NOT run: set VERNEMQ to the directory of a VerneMQ release"' EXIT;) \
	$(EACH); each doc check-other-systems test test-extended test-model test-tools test-isolation test-shared test-side-by-side test-backends test-oldest test-queues test-init test-integrations test-cluster test-elasticsearch $(if $(VERNEMQ),test-vernemq) model-check test-dockerfile release test-release

##@ Single suites

.PHONY: programs
programs: prerequisites ## Build the operator and the testkit, which runs a local control plane
	@$(BUILD) --bins

.PHONY: binaries
binaries: prerequisites ## Build the operator and the testkit, and meanwhile get the servers of the control plane
	@$(WITH_SERVERS) tests $(BUILD) --bins

# One build of all tests keeps every core busy. It includes the programs that they run.
.PHONY: test-programs
test-programs: prerequisites
	@$(WITH_SERVERS) tests $(CARGO) build --locked --workspace --tests

.PHONY: test-unit
test-unit: test-programs ## Run the unit, property and crate tests
	$(CARGO) test --locked --workspace --exclude acceptance --no-fail-fast -- $(FILTER)

# Runs only the tests whose names contain this text.
FILTER ?=

.PHONY: test-apiserver
test-apiserver: test-programs ## Test the operator against real etcd, kube-apiserver, kube-controller-manager and Prometheus (FILTER=name)
	$(call threads,6) $(CARGO) test --locked --workspace --test apiserver -- $(FILTER)

.PHONY: test-extended
test-extended: ## Run the tests that `make test` ignores because they are slow or need the newest servers (FILTER=name)
	@$(EACH); each extended-unit extended-apiserver

# The skipped tests have their own targets.
.PHONY: extended-unit extended-apiserver
extended-unit: test-programs
	$(call threads,2) $(CARGO) test --locked --workspace $(addprefix --exclude=,acceptance model autoscaler-testkit vernemq-double) \
		--tests --no-fail-fast -- --ignored --skip shared_inputs $(FILTER)

extended-apiserver: test-programs
	@# A Go build during the tests would take their processors.
	@$(PROGRAMS)/testkit binaries extended
	$(call threads,6) $(CARGO) test --locked --workspace --test apiserver --test scenarios_against_prometheus --no-fail-fast -- --ignored \
		$(addprefix --skip=,shared_inputs ::time_of_ integrations:: membership:: real:: case_2_chart) $(FILTER)

# Optimized, because the model check visits millions of states.
.PHONY: test-model
test-model: toolchain ## Run the slow tests of the membership model: faults, and a short model check (FILTER=name)
	$(CARGO) test --locked --workspace --test faults --test interleavings --no-fail-fast \
		$(foreach crate,autoscaler-core model,--config profile.dev.package.$(crate).opt-level=2) -- --ignored $(FILTER)

.PHONY: test-tools
test-tools: test-programs ## Run the slow tests of the testkit and the simulated VerneMQ (FILTER=name)
	$(call threads,3) $(CARGO) test --locked --workspace $(addprefix --test=,metrics_api plane prometheus contract kubelet) \
		--no-fail-fast -- --ignored $(FILTER)

.PHONY: test-isolation
test-isolation: prerequisites ## Test that the namespaces and cgroups of real nodes leave nothing behind (needs root)
	@if unshare --mount --net true 2>/dev/null && { test -w /sys/fs/cgroup/cgroup.procs || test -w /sys/fs/cgroup/pids; }; then \
		$(call packages,ip,iproute2); \
		$(CARGO) test --locked --workspace --test isolation -- --ignored; \
	else echo "make test-isolation did NOT run: it needs root, and a container must be privileged"; fi

.PHONY: test-shared
test-shared: binaries ## Run the tests that read third-party manifests and load traces from ../shared
	@if test -d ../shared; then $(SUITE) shared_inputs; \
	else echo "make test-shared did NOT run: there is no directory ../shared"; fi

.PHONY: test-backends
test-backends: binaries ## Test late, sparse and lost data on real Prometheus, VictoriaMetrics, Thanos and prometheus-adapter (FILTER=lost::, FILTER=/Otlp)
	@$(PROGRAMS)/testkit binaries backends
	BACKENDS_FILTER='$(FILTER)' $(SUITE) --nocapture real::backends::

.PHONY: test-membership
test-membership: binaries tool-helm ## Test members that leave and join, with the real Kubernetes controllers (FILTER=name)
	$(SUITE) --skip membership::walk --skip membership::rabbitmq \
		--skip membership::elasticsearch --skip membership::vernemq --skip membership::previous --skip backends:: $(or $(FILTER),membership::)

# A join, a leave, an abort and a crash for etcd and for VerneMQ, and what only a real API server can show.
MAIN_MEMBERSHIP_TESTS := etcd::real_etcd_scales_to_five etcd::real_etcd_keeps_its_members five_members_scale \
	claims::m26_retained claims::m26_claims_outlast_a_mistake_and_the_status_says_how_to_bring_their_members_back::case_1 \
	gates:: probes::m25_liveness probes::m24_without probes::m24_leaver_is_unready_until_an_abort::case_1 \
	cycles:: unready_leaver::m5_unready_leaver_is_kept_only_for_a_load_that_returns::case_3 \
	move_clients:: rebalance:: committed::m13_ upgraded:: api_key::m22_ m10_status_names rbac::membership_roles panels:: profiles::

.PHONY: test-membership-main
test-membership-main: binaries ## Run the part of test-membership that CI runs
	@all=$$($(SUITE) --list); for name in $(MAIN_MEMBERSHIP_TESTS); do \
		grep --quiet "^membership::$$name" <<<"$$all" || { echo "MAIN_MEMBERSHIP_TESTS: no test matches $$name" >&2; exit 1; }; done
	$(SUITE) $(addprefix membership::,$(MAIN_MEMBERSHIP_TESTS))

.PHONY: test-queues
test-queues: binaries ## Scale real RQ, Celery, RabbitMQ and Kafka workers, and print the guide's figures (needs micromamba; FILTER=Kafka)
	@$(call packages,mvn,maven)
	@# Few tests at once, because workers that wait for a processor would distort the figures.
	$(SUITE) --nocapture --test-threads 2 $(or $(FILTER),real::queues::)

.PHONY: test-init
test-init: binaries ## Let the autoscalers of kubectl mas init scale generated workloads and real programs, and measure init (needs micromamba)
	@$(call packages,mvn,maven)
	$(SUITE) --nocapture --test-threads 1 real::init::cost::
	@# These tests mostly wait for rates and windows.
	$(SUITE) --nocapture --test-threads 16 --skip ::cost:: real::init::

# Runs in its own network namespace, because these controllers listen on every address.
IN_OWN_NETWORK = $(WITH_TOOLS) $(CARGO) test --locked --workspace --test apiserver \
	--config 'target."cfg(all())".runner = ["$(abspath $(MAKE_DIR))/own-network"]' -- --include-ignored --nocapture

.PHONY: test-integrations
test-integrations: binaries tool-helm ## Run the operator beside real KEDA, Flagger, Argo Rollouts, Argo CD and Helm (Linux, micromamba; FILTER=integrations::keda)
	@$(call packages,ip git,iproute2 git)
	@$(PROGRAMS)/testkit binaries integrations
	$(IN_OWN_NETWORK) --test-threads 3 --skip self_heal_numbers $(or $(FILTER),integrations:: install::defaults::)

.PHONY: test-crash-walk
test-crash-walk: binaries ## Kill or pause the operator at every action of a membership operation (CRASH_WALK=short runs a subset)
	@# The tests also limit how many clusters run at once, so that the machine is not overloaded.
	$(SUITE) membership::walk

.PHONY: test-rabbitmq
test-rabbitmq: binaries ## Scale real RabbitMQ from 5 to 3 to 5 nodes, with sessions and queued messages (unpacks Debian's packages)
	@# One cluster at a time: a node needs a port that is free on every address.
	$(SUITE) --nocapture --test-threads 1 membership::rabbitmq

.PHONY: test-elasticsearch
test-elasticsearch: binaries ## Scale real Elasticsearch and OpenSearch from 3 to 2 to 3 nodes under writes (needs micromamba; FILTER=OpenSearch)
	@$(call packages,mvn unzip,maven unzip)
	$(SUITE) --nocapture --test-threads 2 $(or $(FILTER),membership::elasticsearch)

# The directory of a VerneMQ release, with bin/vernemq in it. No package registry has one.
VERNEMQ ?=

.PHONY: test-vernemq
test-vernemq: binaries ## Test real VerneMQ: the simulator's contract, a leave with queued messages, and a join with an API key (VERNEMQ=DIR)
	@test -x '$(VERNEMQ)/bin/vernemq' || { echo "VERNEMQ must name the directory of a VerneMQ release, with bin/vernemq in it" >&2; exit 1; }
	$(if $(FILTER),,$(PROGRAMS)/vernemq-double verify '$(VERNEMQ)')
	VERNEMQ='$(abspath $(VERNEMQ))' $(SUITE) --nocapture --test-threads 2 $(or $(FILTER),membership::vernemq --skip vernemq::offline)
	@# These tests mostly wait, because the operator measures for three minutes before each leave.
	$(if $(FILTER),,VERNEMQ='$(abspath $(VERNEMQ))' $(SUITE) --nocapture membership::vernemq::offline)

.PHONY: test-side-by-side
test-side-by-side: binaries ## Compare each decision with that of the real HPA controller (SIDE_BY_SIDE_SEED=n)
	@# The output has the counts of differences, so it is shown even on success.
	$(SUITE) --nocapture real::side_by_side::

# The oldest supported version. Up to 1.33, the API server estimates the cost of a CRD's CEL rules differently.
OLDEST := $(CACHE)/tools/kubernetes-1.30.3

$(OLDEST):
	@rm -rf $@.new && $(CONDA_FORGE) --prefix $@.new kubernetes-server=1.30.3 kubernetes-client=1.30.3 && mv $@.new $@

.PHONY: test-oldest
test-oldest: export TESTKIT_SERVERS = prebuilt
test-oldest: export KUBEBUILDER_ASSETS = $(OLDEST)/bin
test-oldest: $(OLDEST) tool-helm ## Run the demo and the tests of the default installations on the oldest supported Kubernetes (needs micromamba, mamba or conda)
	$(MAKE) --no-print-directory demo
	$(SUITE) install::defaults::

# Suites that run while the tests on real nodes wait.
BESIDE ?= test-membership test-takeover test-rabbitmq

.PHONY: test-cluster
test-cluster: node-packages previous ## Test the image on two real nodes, and run the membership suites and the crash walk (needs root; FILTER=name)
ifneq ($(FILTER),)
	@$(MAKE) --no-print-directory test-nodes
else
	@# The tests on nodes mostly wait, so other suites run meanwhile; Ctrl-C ends both. The crash walk runs alone, because
	@# it must repeat a case if a busy machine pauses the leader for too long.
	@echo "the tests on nodes run in the background; their output goes to $(BUILT)/nodes.log, and is shown at the end"
	@trap 'trap - TERM; kill 0' INT TERM; failed=; \
	$(EACH); \
	each test-nodes >$(BUILT)/nodes.log 2>&1 & nodes=$$!; \
	each $(BESIDE) || failed=1; \
	wait $$nodes || failed=1; cat $(BUILT)/nodes.log; \
	each test-crash-walk || failed=1; test -z "$$failed"
endif

# Runs in its own namespaces, mounts and cgroups (tools/testkit/src/isolation.rs). The tests run one at a time, because
# they share one operator.
.PHONY: test-nodes
test-nodes: node-packages previous image dockerfile-image native-release node-binaries tool-cosign ## Run the part of test-cluster that tests the image on two real nodes (needs root; FILTER=name)
	$(WITH_TOOLS) $(CARGO) test --locked --workspace --test cluster --config 'target."cfg(all())".runner = ["$(abspath $(PROGRAMS))/testkit", "isolated"]' \
		-- --include-ignored --nocapture --test-threads 1 $(if $(filter report::,$(FILTER)),,--skip real_hpas_) $(FILTER)

.PHONY: test-report
test-report: ## Check the report of kubectl mas replay against the real HPA controller (needs root; PAGE=/path/file.html)
	@$(MAKE) --no-print-directory test-nodes FILTER=report::

COMMAND ?=

.PHONY: cluster
cluster: node-packages native-release node-binaries ## Open a shell whose kubectl points to a two-node cluster on this machine (needs root; COMMAND='...')
	@$(WITH_TOOLS) $(PROGRAMS)/testkit isolated $(PROGRAMS)/testkit nodes --image $(INDEX) $(if $(COMMAND),bash -c '$(COMMAND)')

.PHONY: node-binaries
node-binaries: binaries
	@$(PROGRAMS)/testkit binaries node

NODE_PACKAGES := buildah busybox-static conntrack containerd containernetworking-plugins curl iproute2 iptables python3 runc

.PHONY: node-packages
node-packages: ## Install the Debian or Ubuntu packages that real nodes need (containerd, CNI plugins, buildah and so on)
	@$(call packages,buildah conntrack containerd curl iptables ip runc /bin/busybox /usr/bin/python3 /usr/lib/cni/ptp,$(NODE_PACKAGES))

##@ Benchmarks, model checking and fuzzing

# The measurements of docs/benchmarks.md. Each is a target below.
BENCHMARKS := scale reaction self-heal latency source membership forecast replay interfaces
OF ?= scale

.PHONY: bench $(addprefix bench-,$(BENCHMARKS))
bench: ## Measure a section of docs/benchmarks.md (Linux; OF=scale|reaction|self-heal|latency|source|membership|forecast|replay|interfaces)
	@$(if $(filter-out $(BENCHMARKS),$(OF)),$(error OF must be among: $(BENCHMARKS)))
	@$(EACH); each $(addprefix bench-,$(OF))

# Selects runs of `scale`, such as `series:10000 hpa:200 plain:5000:unready` (tools/bench/src/run.rs); no page is written then.
RUNS ?=
RESULTS := $(BUILT)/bench

# Compares with the HPA and KEDA, and writes docs/benchmarks.md (about an hour plus the builds). Runs in its own network
# namespace, because KEDA listens on every address.
bench-scale: binaries static
	@$(call packages,ip,iproute2)
	@$(PROGRAMS)/bench programs
	$(MAKE_DIR)/own-network $(PROGRAMS)/bench measure $(STATIC_BINARY) $(RESULTS) $(RUNS)
ifeq ($(RUNS),)
	@$(MAKE) --no-print-directory bench-interfaces
	$(CARGO) bench --locked --package autoscaler-core --bench decide | tee $(RESULTS)/decide.txt
	$(PROGRAMS)/bench page $(RESULTS)
endif

# Measures for how long Argo CD's self-heal overloads a workload, with the operator and with the HPA.
bench-self-heal: binaries tool-helm
	@$(call packages,ip git,iproute2 git)
	@$(PROGRAMS)/testkit binaries argo-cd
	$(IN_OWN_NETWORK) integrations::self_heal_numbers

# Measures the guarantees of docs/benchmarks.md with the crash walk, a 5-3-5 cycle and aborts.
# Prints a table, and also checks the guaranteed times, which the ordinary tests do not.
bench-membership: binaries
	@# The table is printed only if every test has reported its figures.
	MEMBERSHIP_NUMBERS=1 $(SUITE) --nocapture \
		membership::walk:: membership::midway:: membership::five_members | tee >(cat >&2) | grep --count '^promised  ' >/dev/null

# Compares the forecast with the HPA on the traces in ../shared/traces, and draws the plots of the docs (about 15 minutes).
bench-forecast: binaries
	$(CARGO) test --locked --release --package kubectl-mas -- --nocapture --ignored replay::numbers::
	PICTURE=$(abspath docs/replay.svg) $(SUITE) --nocapture plugin::traces::

# Measures a replay of 100 autoscalers over 7 days, and Prometheus' CPU for it (about 15 minutes; SERVERS=newest).
bench-replay: binaries
	$(CARGO) build --locked --release --package kubectl-mas
	TESTED_PLUGIN=$(abspath $(PROGRAMS))/../release/kubectl-mas $(SUITE) --nocapture time_of_a_fleet_replay

# Measures each command of the plugin and each part of the operator, and prints a table (about 5 minutes plus the builds).
bench-interfaces: binaries static
	@$(call packages,/usr/bin/time,time)
	@$(MAKE) --no-print-directory static STATIC_PACKAGE=kubectl-mas
	$(PROGRAMS)/bench interfaces $(dir $(STATIC_BINARY))kubectl-mas $(STATIC_BINARY) $(RESULTS)

# Measures how a latency target follows a step of the load, at real speed (about 25 minutes).
bench-latency: binaries
	$(SUITE) --nocapture time_of_a_scale_up_on_latency

# Measures how soon the README's autoscaler and the HPA follow a tripled request rate, and tests it with rollouts, failed scrapes and late samples.
bench-reaction: binaries
	@# The tests mostly wait, so all run at once. Each of about 900 pods has an exporter with its own port.
	ulimit -Sn 4096 && $(SUITE) --nocapture --test-threads 3 real::reaction::$(FILTER)

# Measures the probes' samples, Prometheus' memory for a forecast over 5,000 series, and a slow neighbor (about 10 minutes).
bench-source: binaries
	@# One at a time, because one test's operator watches all namespaces.
	$(SUITE) --nocapture --test-threads 1 data::source_load::$(FILTER)

.PHONY: model-check
model-check: toolchain ## Check every interleaving of a small cluster with faults, and random traces of a larger one
	MODEL_CHECK=1 $(CARGO) test --locked --release --package model --test interleavings --test stories -- --test-threads 2 --nocapture --include-ignored

TARGET ?= quantity
FUZZ_SECONDS ?= 60

.PHONY: fuzz
fuzz: toolchain ## Fuzz a parser (needs a C++ compiler; FUZZ_SECONDS=60, TARGET=quantity|query|duration|answer|history|object|profile)
	@command -v cargo-fuzz >/dev/null || { echo "cargo-fuzz is missing: cargo install --locked cargo-fuzz" >&2; exit 1; }
	@# No sanitizer, because it would need a nightly compiler and the parsers contain no unsafe code.
	cargo-fuzz fuzz run --sanitizer none --fuzz-dir tests/fuzz/libfuzzer $(TARGET) tests/fuzz/libfuzzer/corpus/$(TARGET) tests/fuzz/corpus/$(TARGET) \
		-- -max_total_time=$(FUZZ_SECONDS) -max_len=4096

.PHONY: mutants
mutants: toolchain ## Run mutation tests on the core, and list the mutants that survive (.cargo/mutants.toml)
	@command -v cargo-mutants >/dev/null || { echo "cargo-mutants is missing: cargo install --locked cargo-mutants" >&2; exit 1; }
	@# Each job has its own copy of the sources, with its own target directory.
	env -u CARGO_TARGET_DIR cargo-mutants mutants --package autoscaler-core --jobs 2 --output target
