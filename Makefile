# All tasks for developers and CI. `make help` lists them.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

CARGO ?= cargo
export CARGO_TERM_COLOR ?= always

# Cargo already uses all cores, and `make image push` must run in order.
.NOTPARALLEL:

# Builds the whole workspace and one test, so that every crate gets the same features as in `cargo test` and is compiled
# only once.
BUILD := $(CARGO) build --locked --workspace --test binaries
BUILT := $(or $(CARGO_TARGET_DIR),target)
PROGRAMS := $(BUILT)/debug
# Tools and servers that are downloaded or built once per machine.
CACHE := $(abspath $(or $(METRICAUTOSCALER_CACHE),$(if $(XDG_CACHE_HOME),$(XDG_CACHE_HOME)/metricautoscaler),$(HOME)/.cache/metricautoscaler))

# Installs from conda-forge with the first available package manager.
CONDA_FORGE = $$(command -v micromamba mamba conda | head -n 1 | grep . || echo micromamba) create --yes --quiet --override-channels --channel conda-forge

# Pinned tool versions. Without conda-forge, the tools on the PATH are used.
PACKAGE_actionlint := actionlint=1.7.12
PACKAGE_cosign := cosign=3.0.4
PACKAGE_helm := kubernetes-helm=4.2.0
PACKAGE_kubectl := kubernetes-client=1.34.3
PACKAGE_ruff := ruff=0.16.9
PACKAGE_shellcheck := shellcheck=0.11.0
WITH_TOOLS := env PATH="$(CACHE)/tools/bin:$$PATH"

tool-%:
	@folder=$(CACHE)/tools/$(subst =,-,$(PACKAGE_$*)); mkdir -p $(CACHE)/tools/bin; \
	test -x $$folder/bin/$* || { rm -rf $$folder; $(CONDA_FORGE) --prefix $$folder $(PACKAGE_$*) >/dev/null 2>&1 || true; }; \
	if test -x $$folder/bin/$*; then ln -sf $$folder/bin/$* $(CACHE)/tools/bin/; \
	else command -v $* >/dev/null || { echo "$* is missing: install it, or micromamba to get $(PACKAGE_$*)" >&2; exit 1; }; fi

# $(call packages,PROGRAMS,PACKAGES) installs the packages of Debian or Ubuntu if one of the programs is missing.
packages = missing=; for program in $(1); do command -v $$program >/dev/null || missing="$$missing $$program"; done; \
	if [ -n "$$missing" ]; then \
		test "$$(id -u)" = 0 && command -v apt-get >/dev/null || { echo "missing:$$missing; on Debian: sudo apt-get install $(2)" >&2; exit 1; }; \
		echo "missing:$$missing; installing $(2)"; \
		apt-get update --quiet=2 && DEBIAN_FRONTEND=noninteractive apt-get install --quiet=2 --yes --no-install-recommends $(2) >/dev/null; fi

.PHONY: help
help: ## List the targets
	@grep -hE '^[a-z][a-z-]*:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | column -t -s "$$(printf '\t')"

##@ The two commands of the README

.PHONY: demo
demo: export CARGO_TERM_COLOR := auto
demo: toolchain go ## Watch two workloads and a real etcd cluster follow PromQL on a real control plane (KEEP=1 stays up)
	@$(call packages,curl,curl)
	@test -x $(PROGRAMS)/demo || echo "On two cores, the first build takes about 9 minutes on Debian 12 with micromamba, and up to 10 more elsewhere. The demo takes almost three minutes."
	@$(BUILD) --bin demo --bin metric-autoscaler --bin kubectl-mas
	@$(PROGRAMS)/demo

.PHONY: test
test: test-unit test-apiserver ## Run the unit tests, and the operator against real Kubernetes and Prometheus (SERVERS=newest)

# `prebuilt` uses packaged servers where they are available. `newest` builds the newest Kubernetes and Prometheus from source.
SERVERS ?= prebuilt
test-unit test-apiserver test-shared replay-time: export TESTKIT_SERVERS = $(SERVERS)

##@ The two tiers of tests

# Defines the shell function `each TARGET...`, which runs every target even if one fails, and prints the seconds of each.
EACH = each() { local suite began code=0; for suite; do began=$$SECONDS; \
	$(MAKE) --no-print-directory --keep-going $$suite || code=1; echo "make $$suite took $$((SECONDS - began)) s"; done; return $$code; }

.PHONY: test-ci
test-ci: ## The checks and suites that CI runs on every push (about 50 minutes on a fresh machine)
	@$(call packages,curl ip,curl iproute2)
	@$(EACH); each fmt-check deny verify lint test test-extended test-shared test-side-by-side test-membership test-oldest

.PHONY: test-all
test-all: export SERVERS := newest
test-all: node-packages ## Every suite, as the nightly workflow runs them (needs root; almost three hours)
	@$(if $(VERNEMQ),,trap 'echo "make test-vernemq did NOT run: set VERNEMQ to the directory of a VerneMQ release"' EXIT;) \
	$(EACH); each doc semver test test-extended test-shared test-side-by-side test-backends test-oldest test-queues test-integrations test-cluster test-elasticsearch $(if $(VERNEMQ),test-vernemq) model-check release test-release

##@ Single suites

.PHONY: toolchain
toolchain:
	@command -v $(CARGO) >/dev/null || { echo "cargo is missing: install Rust from https://rustup.rs, the version comes from rust-toolchain.toml" >&2; exit 1; }
	@command -v cc >/dev/null || { echo "a C compiler is missing (the ring crate needs one): install gcc or clang" >&2; exit 1; }

.PHONY: go
go:
	@command -v go >/dev/null || echo "Go is not installed: etcd, kwok and others must then be in KUBEBUILDER_ASSETS, on the PATH or in the cache"

.PHONY: programs
programs: toolchain go ## Build the operator and the testkit, which runs a local control plane
	@echo "building the operator and the testkit (the first time about 5 minutes on two cores)"
	@$(BUILD) --bins

.PHONY: binaries
binaries: programs ## Find or build etcd, kube-apiserver, Prometheus and the rest of the local control plane
	@$(PROGRAMS)/testkit binaries

.PHONY: test-unit
test-unit: binaries ## Run the unit, property and crate tests
	@# Many tests wait for processes, so more of them run at once than there are cores.
	RUST_TEST_THREADS=8 $(CARGO) test --locked --workspace --exclude acceptance --no-fail-fast -- $(FILTER)

# Runs only the tests whose names contain this text.
FILTER ?=

.PHONY: test-apiserver
test-apiserver: binaries ## Test the operator against real etcd, kube-apiserver, kube-controller-manager and Prometheus (FILTER=name)
	@# The tests mostly wait, so more of them run at once than there are cores. The skipped modules have their own targets.
	$(CARGO) test --locked --workspace --test apiserver -- --test-threads 12 \
		--skip membership:: --skip backends:: --skip side_by_side:: --skip real_queues:: --skip integrations:: $(FILTER)

.PHONY: test-extended
test-extended: binaries ## Run the tests that `make test` ignores because they are slow or need the newest Kubernetes or Prometheus
	$(CARGO) test --locked --workspace --tests --no-fail-fast -- --ignored --test-threads 12 --skip shared_inputs --skip time_of_ --skip real_hpas_

.PHONY: test-shared
test-shared: binaries ## Run the tests that read third-party manifests and load traces from ../shared
	@if test -d ../shared; then $(CARGO) test --locked --workspace --test apiserver -- --ignored shared_inputs; \
	else echo "make test-shared did NOT run: there is no directory ../shared"; fi

.PHONY: test-backends
test-backends: programs ## Test late, sparse and lost data on real Prometheus, VictoriaMetrics, Thanos and prometheus-adapter (FILTER=lost::, FILTER=/Otlp)
	@$(PROGRAMS)/testkit binaries --backends
	BACKENDS_FILTER='$(FILTER)' $(CARGO) test --locked --workspace --test apiserver -- --nocapture backends::

.PHONY: test-membership
test-membership: binaries ## Test members that leave and join, with the real Kubernetes controllers (FILTER=name)
	$(CARGO) test --locked --workspace --test apiserver -- --test-threads 6 --skip membership::walk --skip membership::rabbitmq \
		--skip membership::elasticsearch --skip membership::vernemq --skip membership::previous --skip backends:: $(or $(FILTER),membership::)

.PHONY: test-queues
test-queues: binaries ## Scale real RQ, Celery, RabbitMQ and Kafka workers, and print the guide's figures (needs micromamba; FILTER=Kafka)
	@$(call packages,mvn,maven)
	@# Few tests at once, because workers that wait for a processor would distort the figures.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 2 $(or $(FILTER),real_queues::)

# Runs in its own network namespace, because these controllers listen on every address.
IN_OWN_NETWORK := ["unshare", "--map-root-user", "--net", "sh", "-c", "ip link set lo up && exec \"$$0\" \"$$@\""]

.PHONY: test-integrations
test-integrations: programs tool-helm ## Run the operator beside real KEDA, Flagger, Argo Rollouts and Helm (Linux, micromamba; FILTER=integrations::keda)
	@$(call packages,ip,iproute2)
	@$(PROGRAMS)/testkit binaries --integrations
	$(WITH_TOOLS) $(CARGO) test --locked --workspace --test apiserver --config 'target."cfg(all())".runner = $(IN_OWN_NETWORK)' \
		-- --nocapture --test-threads 3 $(or $(FILTER),integrations::)

.PHONY: test-crash-walk
test-crash-walk: binaries ## Kill or pause the operator at every action of a membership operation (CRASH_WALK=short runs a subset)
	@# The tests also limit how many clusters run at once, so that the machine is not overloaded.
	$(CARGO) test --locked --workspace --test apiserver -- --test-threads 6 membership::walk

.PHONY: test-rabbitmq
test-rabbitmq: binaries ## Scale real RabbitMQ from 5 to 3 to 5 nodes, with sessions and queued messages (unpacks Debian's packages)
	@# One cluster at a time: a node needs a port that is free on every address.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 1 membership::rabbitmq

.PHONY: test-elasticsearch
test-elasticsearch: binaries ## Scale real Elasticsearch and OpenSearch from 3 to 2 to 3 nodes under writes (needs micromamba; FILTER=OpenSearch)
	@$(call packages,mvn unzip,maven unzip)
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 2 $(or $(FILTER),membership::elasticsearch)

# The directory of a VerneMQ release, with bin/vernemq in it. No package registry has one.
VERNEMQ ?=

.PHONY: test-vernemq
test-vernemq: binaries ## Test real VerneMQ: the simulator's contract, a leave with queued messages, and a join with an API key (VERNEMQ=DIR)
	@test -x '$(VERNEMQ)/bin/vernemq' || { echo "VERNEMQ must name the directory of a VerneMQ release, with bin/vernemq in it" >&2; exit 1; }
	@$(call packages,curl,curl)
	$(if $(FILTER),,$(PROGRAMS)/vernemq-double verify '$(VERNEMQ)')
	VERNEMQ='$(abspath $(VERNEMQ))' $(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 2 $(or $(FILTER),membership::vernemq)

# Prints a table, and also checks the guaranteed times, which the ordinary tests do not.
.PHONY: membership-numbers
membership-numbers: binaries ## Measure the guarantees of docs/benchmarks.md with the crash walk, a 5-3-5 cycle and aborts
	@# The table is printed only if every test has reported its figures.
	MEMBERSHIP_NUMBERS=1 $(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 12 \
		membership::walk:: membership::midway:: membership::five_members | tee >(cat >&2) | grep --count '^promised  ' >/dev/null

.PHONY: test-side-by-side
test-side-by-side: binaries ## Compare each decision with that of the real HPA controller (SIDE_BY_SIDE_SEED=n)
	@# The output has the counts of differences, so it is shown even on success.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture side_by_side::

# The oldest supported version. Up to 1.33, the API server estimates the cost of a CRD's CEL rules differently.
OLDEST := $(CACHE)/tools/kubernetes-1.30.3

$(OLDEST):
	@rm -rf $@.new && $(CONDA_FORGE) --prefix $@.new kubernetes-server=1.30.3 kubernetes-client=1.30.3 && mv $@.new $@

.PHONY: test-oldest
test-oldest: programs $(OLDEST) ## Run the demo on the oldest supported Kubernetes (needs micromamba, mamba or conda)
	KUBEBUILDER_ASSETS=$(OLDEST)/bin $(PROGRAMS)/demo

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
test-nodes: node-packages previous image native-release node-binaries tool-cosign
	$(WITH_TOOLS) $(CARGO) test --locked --workspace --test cluster --config 'target."cfg(all())".runner = ["$(abspath $(PROGRAMS))/testkit", "isolated"]' \
		-- --nocapture --test-threads 1 $(FILTER)

.PHONY: test-report
test-report: ## Check the report of kubectl mas replay against the real HPA controller (needs root; 45 minutes; PAGE=/path/file.html)
	@$(MAKE) --no-print-directory test-nodes FILTER='--ignored report::'

COMMAND ?=

.PHONY: cluster
cluster: node-packages native-release node-binaries ## Open a shell whose kubectl points to a two-node cluster on this machine (needs root; COMMAND='...')
	@$(WITH_TOOLS) $(PROGRAMS)/testkit isolated $(PROGRAMS)/testkit nodes --image $(INDEX) $(if $(COMMAND),bash -c '$(COMMAND)')

.PHONY: node-binaries
node-binaries: programs
	@$(PROGRAMS)/testkit binaries --node

NODE_PACKAGES := buildah busybox-static conntrack containerd containernetworking-plugins curl iproute2 iptables python3 runc

.PHONY: node-packages
node-packages: ## Install the Debian or Ubuntu packages that real nodes need (containerd, CNI plugins, buildah and so on)
	@$(call packages,buildah conntrack containerd curl iptables ip runc /bin/busybox /usr/bin/python3 /usr/lib/cni/ptp,$(NODE_PACKAGES))

##@ Benchmarks, model checking and fuzzing

# Selects runs, such as `series:10000 hpa:200 plain:5000:unready` (tools/bench/src/run.rs); no page is written then.
RUNS ?=
RESULTS := $(BUILT)/bench

# Runs in its own network namespace, because KEDA listens on every address.
.PHONY: bench
bench: binaries static ## Benchmark against the HPA and KEDA, and write docs/benchmarks.md (Linux; 40 minutes plus the builds)
	@$(call packages,curl ip,curl iproute2)
	@$(PROGRAMS)/bench programs
	unshare --map-root-user --net sh -c 'ip link set lo up && exec $(PROGRAMS)/bench measure $(STATIC_BINARY) $(RESULTS) $(RUNS)'
ifeq ($(RUNS),)
	$(CARGO) bench --locked --package autoscaler-core --bench decide | tee $(RESULTS)/decide.txt
	$(PROGRAMS)/bench page $(RESULTS)
endif

.PHONY: replay-numbers
replay-numbers: binaries ## Compare the forecast with the HPA on the traces in ../shared/traces, and draw the plots of the docs (about 15 minutes)
	$(CARGO) test --locked --release --package kubectl-mas -- --nocapture --ignored replay::numbers::
	PICTURE=$(abspath docs/replay.svg) $(CARGO) test --locked --workspace --test apiserver -- --nocapture --ignored plugin::traces::

.PHONY: replay-time
replay-time: binaries ## Measure a replay of 100 autoscalers over 7 days, and Prometheus' CPU for it (about 15 minutes; SERVERS=newest)
	$(CARGO) build --locked --release --package kubectl-mas
	TESTED_PLUGIN=$(abspath $(PROGRAMS))/../release/kubectl-mas $(CARGO) test --locked --workspace --test apiserver -- --nocapture --ignored time_of_a_fleet_replay

.PHONY: source-numbers
source-numbers: binaries ## Measure the probes' samples, Prometheus' memory for a forecast over 5,000 series, and a slow neighbor (about 10 minutes)
	@# One at a time, because one test's operator watches all namespaces.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --ignored --test-threads 1 source_load::$(FILTER)

.PHONY: model-check
model-check: toolchain ## Check every interleaving of a small cluster with faults, and random traces of a larger one (some minutes)
	MODEL_CHECK=1 $(CARGO) test --locked --release --package model --test interleavings --test stories -- --nocapture --include-ignored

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

# Relative to this file, because `make previous` runs it in the directory of another version.
CI_DIR := $(dir $(firstword $(MAKEFILE_LIST))).ci
include $(CI_DIR)/image.mk
include $(CI_DIR)/release.mk

##@ Before a commit

.PHONY: fmt
fmt: toolchain ## Format the code
	$(CARGO) fmt --all

.PHONY: fmt-check
fmt-check: toolchain ## Check the format
	$(CARGO) fmt --all --check

.PHONY: lint
lint: toolchain tool-actionlint tool-ruff tool-shellcheck ## Run actionlint on the workflows, shellcheck and ruff on the scripts, and clippy; warnings are errors
	@$(WITH_TOOLS) actionlint
	@$(WITH_TOOLS) shellcheck .ci/run .ci/pack-plugin tools/testkit/tools/{elasticsearch,queues,vernemq}/*.sh
	@$(WITH_TOOLS) ruff check --quiet --no-cache tools/testkit/tools/queues
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings

.PHONY: doc
doc: toolchain ## Build the documentation of the crates, warnings are errors
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps

# The RustSec advisory database, which needs network access.
ADVISORIES := https://github.com/RustSec/advisory-db

# Pinned, because another version may report different findings.
CARGO_DENY := cargo-deny-0.19.0
DENY := $(CACHE)/tools/$(CARGO_DENY)/bin/cargo-deny

$(DENY):
	@echo "getting cargo-deny (once: some seconds from conda-forge, else some minutes from its source)"
	@folder=$(CACHE)/tools/$(CARGO_DENY); rm -rf $$folder; \
	$(CONDA_FORGE) --prefix $$folder $(subst deny-,deny=,$(CARGO_DENY)) >/dev/null 2>&1 \
		|| $(CARGO) install --locked --quiet --debug --root $$folder $(subst deny-,deny@,$(CARGO_DENY))

.PHONY: deny
deny: toolchain $(DENY) ## Check the dependencies' licenses, bans and sources, and advisories if their database is reachable
	$(DENY) --log-level error check --hide-inclusion-graph licenses bans sources
	@if timeout 30 git ls-remote --exit-code --quiet $(ADVISORIES) HEAD >/dev/null 2>&1; then \
		echo $(DENY) check advisories; $(DENY) --log-level error check advisories; \
	else echo "known vulnerabilities are NOT checked: $(ADVISORIES) is not reachable"; fi

CARGO_SEMVER_CHECKS := cargo-semver-checks-0.51.0
SEMVER_CHECKS := $(CACHE)/tools/$(CARGO_SEMVER_CHECKS)/bin/cargo-semver-checks

$(SEMVER_CHECKS):
	@echo "building cargo-semver-checks (once, about 10 minutes on two cores)"
	@$(CARGO) install --locked --quiet --debug --root $(CACHE)/tools/$(CARGO_SEMVER_CHECKS) $(subst checks-,checks@,$(CARGO_SEMVER_CHECKS))

# As a minor release, because a new minor version before 1.0 would otherwise allow every break.
.PHONY: semver
semver: toolchain $(SEMVER_CHECKS) ## Check that code written for the previous release's autoscaler-api and autoscaler-core still compiles
	@$(FETCH_PREVIOUS)
	$(SEMVER_CHECKS) semver-checks --package autoscaler-api --package autoscaler-core --baseline-rev $(PREVIOUS) --release-type minor

.PHONY: xtask
xtask: toolchain
	@echo "building xtask (the first build takes a few minutes)"
	@$(BUILD) --bin xtask

.PHONY: generate
generate: xtask ## Write crds/ and the generated pages of docs/reference from the types
	@$(PROGRAMS)/xtask generate

.PHONY: verify
verify: xtask tool-helm tool-kubectl ## Check generated files, the chart, the operator's layers, the rules' tests, and the docs' links and test markers
	@$(WITH_TOOLS) $(PROGRAMS)/xtask check

.PHONY: presubmit
presubmit: ## Run the checks and the main suites that need no root
	@$(EACH); each fmt-check lint doc verify deny test test-extended test-side-by-side test-membership test-crash-walk

.PHONY: clean
clean: ## Remove cargo's build output; the cache of servers and tools stays
	$(CARGO) clean
