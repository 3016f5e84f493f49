# Everything a person or CI does here, by name. `make help` lists it.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

CARGO ?= cargo
export CARGO_TERM_COLOR ?= always

# Cargo uses all cores by itself, and `make image push` means one after the other.
.NOTPARALLEL:

# Always of the whole workspace and with one test: cargo then gives every crate the features that `cargo test` needs, and
# nothing is compiled a second time for another set of them.
BUILD := $(CARGO) build --locked --workspace --test binaries
BUILT := $(or $(CARGO_TARGET_DIR),target)
PROGRAMS := $(BUILT)/debug
# What is built once per machine.
CACHE := $(abspath $(or $(METRICAUTOSCALER_CACHE),$(if $(XDG_CACHE_HOME),$(XDG_CACHE_HOME)/metricautoscaler),$(HOME)/.cache/metricautoscaler))

# Whichever of its package managers is there.
CONDA_FORGE = $$(command -v micromamba mamba conda | head -n 1 | grep . || echo micromamba) create --yes --quiet --override-channels --channel conda-forge

# Pinned where conda-forge can be had, else those of the PATH.
PACKAGE_actionlint := actionlint=1.7.12
PACKAGE_cosign := cosign=3.0.4
PACKAGE_helm := kubernetes-helm=4.2.0
PACKAGE_kubectl := kubernetes-client=1.34.3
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
	@test -x $(PROGRAMS)/demo || echo "The first time this builds for up to 12 minutes on two cores, or for about 6 on Debian 12 with micromamba. The demo takes just over two minutes."
	@$(BUILD) --bin demo --bin metric-autoscaler --bin kubectl-mas
	@$(PROGRAMS)/demo

.PHONY: test
test: test-unit test-apiserver test-side-by-side ## Run the tests: units, properties, and the suites on the real binaries (clusters: test-cluster)

##@ The two tiers of tests

# Defines the shell function `each TARGET...`, which runs every target even if one fails, and prints the seconds of each.
EACH = each() { local suite began code=0; for suite; do began=$$SECONDS; \
	$(MAKE) --no-print-directory --keep-going $$suite || code=1; echo "make $$suite took $$((SECONDS - began)) s"; done; return $$code; }

.PHONY: test-ci
test-ci: ## The checks and suites that CI runs on every push (about 40 minutes on a fresh machine)
	@$(call packages,curl ip,curl iproute2)
	@$(EACH); each fmt-check deny verify lint test test-membership test-oldest

.PHONY: test-all
test-all: node-packages ## Every suite, as the nightly workflow runs them (needs root; about two hours)
	@$(if $(VERNEMQ),,trap 'echo "make test-vernemq did NOT run: set VERNEMQ to the directory of a VerneMQ release"' EXIT;) \
	$(EACH); each doc test test-backends test-oldest test-cluster test-elasticsearch $(if $(VERNEMQ),test-vernemq) model-check release test-release

##@ Parts of them

.PHONY: toolchain
toolchain:
	@command -v $(CARGO) >/dev/null || { echo "cargo is missing: install Rust from https://rustup.rs, the version comes from rust-toolchain.toml" >&2; exit 1; }
	@command -v cc >/dev/null || { echo "a C compiler is missing (the ring crate needs one): install gcc or clang" >&2; exit 1; }

.PHONY: go
go:
	@command -v go >/dev/null || echo "Go is not installed: etcd, kwok and others must then be in KUBEBUILDER_ASSETS, on the PATH or built before"

.PHONY: programs
programs: toolchain go ## Build the operator and the testkit, which runs a local control plane
	@echo "building the operator and the testkit (the first time about 5 minutes on two cores)"
	@$(BUILD) --bins

.PHONY: binaries
binaries: programs ## Find or build etcd, kube-apiserver, Prometheus and the rest of the local control plane
	@$(PROGRAMS)/testkit binaries

.PHONY: test-unit
test-unit: binaries ## Unit, property and crate tests
	@# Many wait for processes: more of them at once than there are cores.
	RUST_TEST_THREADS=8 $(CARGO) test --locked --workspace --exclude acceptance --no-fail-fast

# A part of the names of tests: only those are run.
FILTER ?=

.PHONY: test-apiserver
test-apiserver: binaries ## The operator against real etcd, kube-apiserver, kube-controller-manager and Prometheus (FILTER=name)
	@# The tests mostly wait: more of them at once than there are cores.
	@# What is skipped here is test-membership, test-crash-walk, test-backends and the suites of real clusters.
	$(CARGO) test --locked --workspace --test apiserver --test scenarios_against_prometheus -- --test-threads 12 \
		--skip membership:: --skip backends:: --skip side_by_side:: $(FILTER)

.PHONY: test-backends
test-backends: programs ## Late, sparse and lost data on real Prometheus, VictoriaMetrics, Thanos and prometheus-adapter (FILTER=lost::, FILTER=/Otlp)
	@$(PROGRAMS)/testkit binaries --backends
	BACKENDS_FILTER='$(FILTER)' $(CARGO) test --locked --workspace --test apiserver -- --nocapture backends::

.PHONY: test-membership
test-membership: binaries ## The same with clusters: members that leave and come under the real controllers (FILTER=name)
	$(CARGO) test --locked --workspace --test apiserver -- --test-threads 6 --skip membership::walk --skip membership::rabbitmq \
		--skip membership::elasticsearch --skip membership::vernemq --skip membership::previous --skip backends:: $(or $(FILTER),membership::)

.PHONY: test-crash-walk
test-crash-walk: binaries ## The operator killed, and paused, at every effect of what is done with members, on a real API server (CRASH_WALK=short for a part)
	@# Clusters wait for a place: not more of them at once than the machine carries.
	$(CARGO) test --locked --workspace --test apiserver -- --test-threads 6 membership::walk

.PHONY: test-rabbitmq
test-rabbitmq: binaries ## Real RabbitMQ, 5 to 3 to 5 nodes, with sessions and a queue in it (Debian's packages, unpacked; some minutes)
	@# One cluster at a time: a node needs a port that is free on every address.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 1 membership::rabbitmq

.PHONY: test-elasticsearch
test-elasticsearch: binaries ## Real Elasticsearch and OpenSearch, 3 to 2 to 3 nodes under writes (needs micromamba; FILTER=OpenSearch)
	@$(call packages,mvn unzip,maven unzip)
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 2 $(or $(FILTER),membership::elasticsearch)

# The directory of a VerneMQ release, with bin/vernemq in it. No package registry has one.
VERNEMQ ?=

.PHONY: test-vernemq
test-vernemq: binaries ## Real VerneMQ: the simulator's contract, a leave with queued messages, and a join with an API key (VERNEMQ=DIR)
	@test -x '$(VERNEMQ)/bin/vernemq' || { echo "VERNEMQ must name the directory of a VerneMQ release, with bin/vernemq in it" >&2; exit 1; }
	@$(call packages,curl,curl)
	$(if $(FILTER),,$(PROGRAMS)/vernemq-double verify '$(VERNEMQ)')
	VERNEMQ='$(abspath $(VERNEMQ))' $(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 2 $(or $(FILTER),membership::vernemq)

# With `--nocapture`, because a table is what one wants; each of its times has to be as promised, which tests do not ask.
.PHONY: membership-numbers
membership-numbers: binaries ## The crash walk, a 5-3-5 cycle and aborts, and what was promised of them as one table (docs/guide/stateful.md)
	@# There is a table only if every part of it was told.
	MEMBERSHIP_NUMBERS=1 $(CARGO) test --locked --workspace --test apiserver -- --nocapture --test-threads 12 \
		membership::walk:: membership::midway:: membership::five_members | tee >(cat >&2) | grep --count '^promised  ' >/dev/null

.PHONY: test-side-by-side
test-side-by-side: binaries ## Ours beside the HPA controller of Kubernetes, decision by decision (SIDE_BY_SIDE_SEED=n)
	@# Shown even when it passes: the counts are what one wants to know.
	$(CARGO) test --locked --workspace --test apiserver -- --nocapture side_by_side::

# The oldest that README names. Up to 1.33 an API server reckons otherwise with the cost of the rules in a definition.
OLDEST := $(CACHE)/tools/kubernetes-1.30.3

$(OLDEST):
	@rm -rf $@.new && $(CONDA_FORGE) --prefix $@.new kubernetes-server=1.30.3 kubernetes-client=1.30.3 && mv $@.new $@

.PHONY: test-oldest
test-oldest: programs $(OLDEST) ## The demo on the oldest Kubernetes that is supported (needs micromamba, mamba or conda)
	KUBEBUILDER_ASSETS=$(OLDEST)/bin $(PROGRAMS)/demo

# What runs while the nodes wait.
BESIDE ?= test-membership test-takeover test-rabbitmq

.PHONY: test-cluster
test-cluster: node-packages previous ## The image on two real nodes, with pods that really start and stop; and clusters that shrink and grow (needs root; FILTER=name)
ifneq ($(FILTER),)
	@$(MAKE) --no-print-directory test-nodes
else
	@# The nodes mostly wait: other suites run meanwhile. Ctrl-C ends both. The crash walk wants the machine for itself:
	@# a leader that is paused for too long says nothing, and has to be paused anew.
	@echo "the tests on nodes run meanwhile; what they say is shown at the end, and is in $(BUILT)/nodes.log until then"
	@trap 'trap - TERM; kill 0' INT TERM; failed=; \
	$(EACH); \
	each test-nodes >$(BUILT)/nodes.log 2>&1 & nodes=$$!; \
	each $(BESIDE) || failed=1; \
	wait $$nodes || failed=1; cat $(BUILT)/nodes.log; \
	each test-crash-walk || failed=1; test -z "$$failed"
endif

# Namespaces, mounts and cgroups are made anew for the run, and are gone after it:
# tools/testkit/src/isolation.rs. One test after the other: there is one operator, and what happens to it happens to all.
.PHONY: test-nodes
test-nodes: node-packages previous image native-release node-binaries tool-cosign
	$(WITH_TOOLS) $(CARGO) test --locked --workspace --test cluster --config 'target."cfg(all())".runner = ["$(abspath $(PROGRAMS))/testkit", "isolated"]' \
		-- --nocapture --test-threads 1 $(FILTER)

COMMAND ?=

.PHONY: cluster
cluster: node-packages native-release node-binaries ## A shell in which kubectl means two real nodes of this machine, to try the guide on (needs root; COMMAND='...')
	@$(WITH_TOOLS) $(PROGRAMS)/testkit isolated $(PROGRAMS)/testkit nodes --image $(INDEX) $(if $(COMMAND),bash -c '$(COMMAND)')

.PHONY: node-binaries
node-binaries: programs
	@$(PROGRAMS)/testkit binaries --node

NODE_PACKAGES := buildah busybox-static conntrack containerd containernetworking-plugins curl iproute2 iptables python3 runc

.PHONY: node-packages
node-packages: ## Install from Debian or Ubuntu what a real node needs and the machine has not (containerd, CNI plugins, buildah and so on)
	@$(call packages,buildah conntrack containerd curl iptables ip runc /bin/busybox /usr/bin/python3 /usr/lib/cni/ptp,$(NODE_PACKAGES))

##@ Looking for trouble, and for time

# Such as `series:10000 hpa:200`: only those are made, and no page is written. The other names are plain, hpa-raised and keda.
RUNS ?=
RESULTS := $(BUILT)/bench

# In a network of its own, because KEDA listens on every address.
.PHONY: bench
bench: binaries static ## Thousands of autoscalers beside the HPA and KEDA, into docs/benchmarks.md (Linux; 40 minutes, and the builds)
	@$(call packages,curl ip,curl iproute2)
	@$(PROGRAMS)/bench programs
	unshare --map-root-user --net sh -c 'ip link set lo up && exec $(PROGRAMS)/bench measure $(STATIC_BINARY) $(RESULTS) $(RUNS)'
ifeq ($(RUNS),)
	$(CARGO) bench --locked --package autoscaler-core --bench decide | tee $(RESULTS)/decide.txt
	$(PROGRAMS)/bench page $(RESULTS)
endif

.PHONY: replay-numbers
replay-numbers: binaries ## What `kubectl mas replay --suggest` saves on the public traces in ../shared/traces (docs/guide/replay.md; some minutes)
	@$(MAKE) --no-print-directory static STATIC_PACKAGE=kubectl-mas
	ALL_TRACES=1 TESTED_PLUGIN=$(abspath $(dir $(STATIC_BINARY)))/kubectl-mas $(CARGO) test --locked --workspace --test apiserver -- --nocapture plugin::traces::

.PHONY: model-check
model-check: toolchain ## Every interleaving of a small cluster with several mishaps, and many random stories of a larger one (some minutes)
	MODEL_CHECK=1 $(CARGO) test --locked --release --package model --test interleavings --test stories -- --nocapture

TARGET ?= quantity
FUZZ_SECONDS ?= 60

.PHONY: fuzz
fuzz: toolchain ## Look for inputs that break a parser, guided by coverage (needs a C++ compiler; FUZZ_SECONDS=60, TARGET=quantity|query|duration|answer|history|object|profile)
	@command -v cargo-fuzz >/dev/null || { echo "cargo-fuzz is missing: cargo install --locked cargo-fuzz" >&2; exit 1; }
	@# Without a sanitizer, which would need a nightly compiler: the parsers hold no unsafe code.
	cargo-fuzz fuzz run --sanitizer none --fuzz-dir tests/fuzz/libfuzzer $(TARGET) tests/fuzz/libfuzzer/corpus/$(TARGET) tests/fuzz/corpus/$(TARGET) \
		-- -max_total_time=$(FUZZ_SECONDS) -max_len=4096

.PHONY: mutants
mutants: toolchain ## Break the core in every way cargo-mutants knows, and list what no test notices (.cargo/mutants.toml)
	@command -v cargo-mutants >/dev/null || { echo "cargo-mutants is missing: cargo install --locked cargo-mutants" >&2; exit 1; }
	@# Each job has a copy of the sources, and a target directory of its own in it.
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
lint: toolchain tool-actionlint tool-shellcheck ## Run actionlint on the workflows, shellcheck on the scripts, and clippy; warnings are errors
	@$(WITH_TOOLS) actionlint
	@$(WITH_TOOLS) shellcheck .ci/run .ci/pack-plugin tools/testkit/tools/{elasticsearch,vernemq}/*.sh
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings

.PHONY: doc
doc: toolchain ## Build the documentation of the crates, warnings are errors
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps

# Known vulnerabilities are not in Cargo.lock: who lists them has to be reached.
ADVISORIES := https://github.com/RustSec/advisory-db

# The version that was tried: the next may judge otherwise.
CARGO_DENY := cargo-deny-0.19.0
DENY := $(CACHE)/tools/$(CARGO_DENY)/bin/cargo-deny

$(DENY):
	@echo "getting cargo-deny (once: some seconds from conda-forge, else some minutes from its source)"
	@folder=$(CACHE)/tools/$(CARGO_DENY); rm -rf $$folder; \
	$(CONDA_FORGE) --prefix $$folder $(subst deny-,deny=,$(CARGO_DENY)) >/dev/null 2>&1 \
		|| $(CARGO) install --locked --quiet --debug --root $$folder $(subst deny-,deny@,$(CARGO_DENY))

.PHONY: deny
deny: toolchain $(DENY) ## Check licences, banned crates and sources of the dependencies, and known vulnerabilities where their list is reached
	$(DENY) --log-level error check --hide-inclusion-graph licenses bans sources
	@if timeout 30 git ls-remote --exit-code --quiet $(ADVISORIES) HEAD >/dev/null 2>&1; then \
		echo $(DENY) check advisories; $(DENY) --log-level error check advisories; \
	else echo "known vulnerabilities are NOT checked: $(ADVISORIES) is not reached"; fi

.PHONY: xtask
xtask: toolchain
	@echo "building xtask (the first time a few minutes: with what the operator needs too)"
	@$(BUILD) --bin xtask

.PHONY: generate
generate: xtask ## Write crds/ and the generated pages of docs/reference from the types
	@$(PROGRAMS)/xtask generate

.PHONY: verify
verify: xtask tool-helm tool-kubectl ## Check that crds/ and docs/reference are current, that the chart renders config/, and that every rule has a test
	@$(WITH_TOOLS) $(PROGRAMS)/xtask check

.PHONY: presubmit
presubmit: fmt-check lint doc verify deny test test-membership test-crash-walk ## All of it but what needs root

.PHONY: clean
clean: ## Remove what cargo has built; the cache of the control plane stays
	$(CARGO) clean
