# The test suites. The Makefile includes this file.

# `prebuilt` accepts every supported version of a server. `newest` requires the newest tested versions, as all other
# suites do.
SERVERS ?= prebuilt
export TESTKIT_SERVERS = newest
test-unit test-apiserver test-shared bench-replay: export TESTKIT_SERVERS = $(SERVERS)

##@+ The two tiers of tests

# Defines the shell function `each TARGET...`, which runs every target even if one fails, and prints the seconds of each.
EACH = each() { local suite began code=0; for suite; do began=$$SECONDS; \
	$(MAKE) --no-print-directory --keep-going $$suite || code=1; echo "make $$suite took $$((SECONDS - began)) s"; done; return $$code; }

.PHONY: test-ci
test-ci: ## The checks and suites that CI runs on every push
	@($(call packages,curl,curl)) || true; $(MAKE) --no-print-directory ci-prerequisites
	@$(EACH); each fmt-check deny verify lint test test-extended test-isolation test-shared test-side-by-side test-oldest

.PHONY: test-all
test-all: export SERVERS := newest
test-all: node-packages ## Every suite, as the nightly workflow runs them (needs root; more than three hours)
	@$(if $(VERNEMQ),,trap 'echo "make test-vernemq did NOT run: set VERNEMQ to the directory of a VerneMQ release"' EXIT;) \
	$(EACH); each doc check-other-systems test test-extended test-model test-tools test-isolation test-shared test-side-by-side test-backends test-oldest test-queues test-init test-integrations test-cluster test-elasticsearch $(if $(VERNEMQ),test-vernemq) model-check test-dockerfile release test-release

##@+ The parts of make test, and the suites of single crates

.PHONY: programs
programs: prerequisites ## Build the operator and the testkit, which runs a local control plane
	@$(BUILD) --bins

.PHONY: binaries
binaries: prerequisites ## Build the operator and the testkit, and meanwhile get the servers of the control plane
	@$(WITH_SERVERS) tests $(BUILD) --bins

# One build of all tests keeps every core busy. It includes the programs that they run.
.PHONY: test-programs
test-programs: toolchain
	@$(CARGO) build --locked --workspace --tests

# Obtains no server first, so only the few tests that start one can fail for its lack.
.PHONY: test-unit
test-unit: test-programs ## Run the unit and property tests, and the scenarios (FILTER=name)
	$(call threads,6) $(CARGO) test --locked --workspace --exclude acceptance --no-fail-fast -- $(FILTER)

# Runs only the tests whose names contain this text.
FILTER ?=

.PHONY: test-apiserver
test-apiserver: binaries ## Test the operator against real etcd, kube-apiserver, kube-controller-manager and Prometheus (FILTER=name)
	$(call threads,6) $(CARGO) test --locked --workspace --test apiserver -- $(FILTER)

# The skipped modules have their own targets: `install::defaults` is part of test-oldest and test-integrations.
.PHONY: test-extended
test-extended: binaries test-programs ## Run the tests that `make test` ignores because they are slow or need more programs (FILTER=name)
	@# A Go build during the tests would take their processors.
	@$(PROGRAMS)/testkit binaries extended
	code=0; $(call threads,2) $(CARGO) test --locked --workspace $(addprefix --exclude=,acceptance model autoscaler-testkit vernemq-double) \
		--tests --no-fail-fast -- --ignored --skip replay::numbers:: $(FILTER) || code=1; \
	$(call threads,6) $(CARGO) test --locked --workspace --test apiserver --test scenarios_against_prometheus --no-fail-fast \
		-- --ignored --skip suites:: --skip install::defaults:: $(FILTER) && exit $$code

# Optimized, because the model check visits millions of states.
.PHONY: test-model
test-model: toolchain ## Run the slow tests of the membership model: faults, and a short model check (FILTER=name)
	$(CARGO) test --locked --workspace --test faults --test interleavings --no-fail-fast \
		$(foreach crate,autoscaler-core model,--config profile.dev.package.$(crate).opt-level=2) -- --ignored $(FILTER)

.PHONY: test-tools
test-tools: binaries ## Run the slow tests of the testkit and the simulated VerneMQ (FILTER=name)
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
	@if test -d ../shared; then $(SUITE) suites::shared_inputs::; \
	else echo "make test-shared did NOT run: there is no directory ../shared"; fi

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

##@+ The modules of tests/apiserver/suites (FILTER=name runs a part of one)

SUITES := backends crash-walk elasticsearch init integrations membership queues rabbitmq side-by-side takeover vernemq
# Selects the suite that is being made, or the tests of FILTER outside the other suites.
MODULE = $(if $(FILTER),$(FILTER) $(foreach other,$(filter-out $(@:test-%=%),$(SUITES) reaction shared_inputs timing),--skip $(call module,$(other))),$(call module,$(@:test-%=%)))
module = suites::$(subst -,_,$(1))::

.PHONY: $(addprefix test-,$(SUITES))
$(addprefix test-,$(SUITES)): binaries

# The filter also selects the main paths in tests/apiserver/membership.
test-membership: tool-helm ## Test members that leave and join, with the real Kubernetes controllers
	$(SUITE) $(if $(FILTER),$(MODULE),membership::)

test-crash-walk: ## Kill or pause the operator at every action of a membership operation (CRASH_WALK=short runs a subset)
	$(SUITE) $(MODULE)

test-takeover: ## Test an upgrade from the previous release and a rollback, with stored objects and in the middle of a leave
	$(SUITE) $(MODULE)

test-rabbitmq: ## Scale real RabbitMQ from 5 to 3 to 5 nodes, with sessions and queued messages (unpacks Debian's packages)
	@# One cluster at a time: a node needs a port that is free on every address.
	$(SUITE) --nocapture --test-threads 1 $(MODULE)

test-elasticsearch: ## Scale real Elasticsearch and OpenSearch from 3 to 2 to 3 nodes under writes (needs micromamba; FILTER=OpenSearch)
	@$(call packages,mvn unzip,maven unzip)
	$(SUITE) --nocapture --test-threads 2 $(MODULE)

# The directory of a VerneMQ release, with bin/vernemq in it. No package registry has one.
VERNEMQ ?=

test-vernemq: ## Test real VerneMQ with real clients, and the simulator's contract (VERNEMQ=DIR)
	@test -x '$(VERNEMQ)/bin/vernemq' || { echo "VERNEMQ must name the directory of a VerneMQ release, with bin/vernemq in it" >&2; exit 1; }
	$(if $(FILTER),,$(PROGRAMS)/vernemq-double verify '$(VERNEMQ)')
	VERNEMQ='$(abspath $(VERNEMQ))' $(SUITE) --nocapture --test-threads 6 $(MODULE)

test-backends: ## Test late, sparse and lost data on real Prometheus, VictoriaMetrics, Thanos and prometheus-adapter (FILTER=lost::, FILTER=/Otlp)
	@$(PROGRAMS)/testkit binaries backends
	BACKENDS_FILTER='$(FILTER)' $(SUITE) --nocapture suites::backends::

test-queues: ## Scale real RQ, Celery, RabbitMQ and Kafka workers, and print the guide's figures (needs micromamba; FILTER=Kafka)
	@$(call packages,mvn,maven)
	@# Few tests at once, because workers that wait for a processor would distort the figures.
	$(SUITE) --nocapture --test-threads 2 $(MODULE)

test-init: ## Let the autoscalers of kubectl mas init scale generated workloads and real programs, and measure init (needs micromamba)
	@$(call packages,mvn,maven)
	$(SUITE) --nocapture --test-threads 1 suites::init::cost::
	@# These tests mostly wait for rates and windows.
	$(SUITE) --nocapture --test-threads 16 --skip ::cost:: $(MODULE)

# Runs a suite in its own network namespace, because its controllers listen on every address.
OWN_NETWORK = --config 'target."cfg(all())".runner = ["$(abspath $(MAKE_DIR))/own-network"]'

test-integrations: RUNNER = $(OWN_NETWORK)
test-integrations: tool-helm ## Run the operator beside real KEDA, Flagger, Argo Rollouts, Argo CD and Helm (Linux, micromamba; FILTER=integrations::keda)
	@$(call packages,ip git,iproute2 git)
	@$(PROGRAMS)/testkit binaries integrations
	$(SUITE) --nocapture --test-threads 3 --skip self_heal_numbers:: $(MODULE) $(if $(FILTER),,install::defaults::)

test-side-by-side: ## Compare each decision with that of the real HPA controller (SIDE_BY_SIDE_SEED=n)
	@# The output has the counts of differences, so it is shown even on success.
	$(SUITE) --nocapture $(MODULE)

##@+ Real nodes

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
