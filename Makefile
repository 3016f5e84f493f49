# All tasks for developers and CI. `make help` lists the usual ones, and `make help-all` lists all.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

CARGO ?= cargo
export CARGO_TERM_COLOR ?= always

# Cargo already uses all cores, and `make image push` must run in order.
.NOTPARALLEL:

# Builds the programs that follow it, such as `--bin demo`. Selecting one small test, tools/servers/tests/binaries.rs,
# turns on the features of the dev-dependencies. So each crate is compiled only once for the programs and the tests.
BUILD := $(CARGO) build --locked --workspace --test binaries
BUILT := $(or $(CARGO_TARGET_DIR),target)
PROGRAMS := $(BUILT)/debug
# `$(WITH_SERVERS) demo|tests COMMAND` obtains the servers of the local control plane while the command runs.
WITH_SERVERS := $(CARGO) build --locked --quiet --package servers && $(PROGRAMS)/fetch-servers
# $(call threads,N) runs N tests per core, because many tests wait for servers.
threads = RUST_TEST_THREADS=$${RUST_TEST_THREADS:-$$($(PROGRAMS)/testkit threads $(1))}
# The flags with which cargo starts a suite's program.
RUNNER :=
# Runs the tests of tests/apiserver that the following arguments select, including the ignored ones.
SUITE = $(call threads,3) $(WITH_TOOLS) $(CARGO) test --locked --workspace --test apiserver $(RUNNER) -- --include-ignored
# Relative to this file, because `make previous` runs it in the directory of another version.
MAKE_DIR := $(dir $(firstword $(MAKEFILE_LIST)))tools/make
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

.PHONY: toolchain prerequisites ci-prerequisites
toolchain prerequisites ci-prerequisites:
	@CARGO=$(firstword $(CARGO)) $(MAKE_DIR)/prerequisites $@

##@ Start here (Linux; no cluster is needed)

.PHONY: demo
demo: export CARGO_TERM_COLOR := auto
demo: prerequisites ## Watch two workloads and an etcd cluster scale on a real control plane (KEEP=1 stays up)
	@test -x $(PROGRAMS)/demo || echo "The first build takes a few minutes."
	@$(WITH_SERVERS) demo $(BUILD) --bin demo --bin metric-autoscaler --bin kubectl-mas >/dev/null
	@$(PROGRAMS)/demo

.PHONY: test
test: ## Run the unit tests, and the operator on real Kubernetes and Prometheus (FILTER=name)
	@$(MAKE) --no-print-directory --keep-going test-unit test-apiserver

# $(call targets,MARK) lists the targets in the sections whose heading begins with MARK.
targets = awk -F ':.*\#\# ' '/^\#\#@/ { is_shown = /^$(1) /; sub(/^[^ ]* /, ""); if (is_shown) printf "\n%s\n", $$0; next } \
	is_shown && /^[a-z][a-z-]*:.*\#\# / { printf "  %-19s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: help help-all
help:
	@$(call targets,\#\#@)
help-all: ## Also list the other suites, the benchmarks, and the steps of a release
	@$(call targets,\#\#@[+]?)

# In the order in which their targets are listed. `make help` omits the sections that are marked `##@+`.
include $(addprefix $(MAKE_DIR)/,checks.mk deploy.mk suites.mk bench.mk image.mk release.mk)
