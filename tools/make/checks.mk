# The formatter, the linters, and the checks of generated files and dependencies. The Makefile includes this file.

##@ Before a commit

.PHONY: fmt
fmt: toolchain ## Format the code
	$(CARGO) fmt --all

.PHONY: lint
lint: toolchain tool-actionlint tool-ruff tool-shellcheck ## Run clippy, and the linters of the scripts and workflows
	@$(WITH_TOOLS) actionlint
	@$(WITH_TOOLS) shellcheck .ci/run $(MAKE_DIR)/{own-network,pack-plugin,prerequisites,rust-stand-in,zig-cc} \
		tools/testkit/tools/{elasticsearch,queues,vernemq}/*.sh
	@$(WITH_TOOLS) ruff check --quiet --no-cache tools/testkit/tools
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings

.PHONY: xtask
xtask: toolchain
	@echo "building xtask (the first build takes a few minutes)"
	@$(BUILD) --bin xtask

.PHONY: generate
generate: xtask ## Write crds/ and the generated pages of docs/reference from the types
	@$(PROGRAMS)/xtask generate

.PHONY: verify
verify: xtask tool-helm tool-kubectl ## Check the generated files, the chart, the imports, the rules' tests and the docs' links
	@$(WITH_TOOLS) $(PROGRAMS)/xtask check

##@+ Further checks

.PHONY: fmt-check
fmt-check: toolchain ## Check the format
	$(CARGO) fmt --all --check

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

# zig compiles ring's C code, because it has the C headers of macOS and Windows.
ZIG_VERSION := 0.14.1
ZIG := $(CACHE)/tools/zig-$(ZIG_VERSION)

$(ZIG):
	@$(call packages,pip3,python3-pip)
	@rm -rf $@.new && pip3 install --quiet --target $@.new ziglang==$(ZIG_VERSION) && mv $@.new $@

# $(call check-for,RUST_TARGET,ZIG_TARGET)
check-for = rustup --quiet target add $(1) && ZIG=$(ZIG)/ziglang/zig ZIG_TARGET=$(2) TARGET_CC=$(abspath $(MAKE_DIR))/zig-cc TARGET_AR=ar \
	$(CARGO) check --locked --target $(1)

.PHONY: check-other-systems
check-other-systems: toolchain $(ZIG) ## Type-check the operator and the plugin for macOS, and the plugin for Windows
	$(call check-for,aarch64-apple-darwin,aarch64-macos) --package kubectl-mas --package metric-autoscaler
	$(call check-for,x86_64-pc-windows-gnu,x86_64-windows-gnu) --package kubectl-mas

.PHONY: clean
clean: ## Remove cargo's build output; the cache of servers and tools stays
	$(CARGO) clean
