# The benchmarks, the model check and the fuzzers. The Makefile includes this file.

##@+ Benchmarks, model checking and fuzzing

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
bench-self-heal: RUNNER = $(OWN_NETWORK)
bench-self-heal: binaries tool-helm
	@$(call packages,ip git,iproute2 git)
	@$(PROGRAMS)/testkit binaries argo-cd
	$(SUITE) --nocapture integrations::self_heal_numbers

# Measures the guarantees of docs/benchmarks.md with the crash walk, a 5-3-5 cycle and aborts.
# Prints a table, and also checks the guaranteed times, which the ordinary tests do not.
bench-membership: binaries
	@# The table is printed only if every test has reported its figures.
	MEMBERSHIP_NUMBERS=1 $(SUITE) --nocapture \
		suites::crash_walk:: membership::midway:: membership::five_members | tee >(cat >&2) | grep --count '^promised  ' >/dev/null

# Compares the forecast with the HPA on the traces in ../shared/traces, and draws the plots of the docs (about 15 minutes).
bench-forecast: binaries
	$(CARGO) test --locked --release --package kubectl-mas -- --nocapture --ignored replay::numbers::
	PICTURE=$(abspath docs/replay.svg) $(SUITE) --nocapture suites::shared_inputs::traces::

# Measures a replay of 100 autoscalers over 7 days, and Prometheus' CPU for it (about 15 minutes; SERVERS=newest).
bench-replay: binaries
	$(CARGO) build --locked --release --package kubectl-mas
	TESTED_PLUGIN=$(abspath $(PROGRAMS))/../release/kubectl-mas $(SUITE) --nocapture suites::timing::replay::

# Measures each command of the plugin and each part of the operator, and prints a table (about 5 minutes plus the builds).
bench-interfaces: binaries static
	@$(call packages,/usr/bin/time,time)
	@$(MAKE) --no-print-directory static STATIC_PACKAGE=kubectl-mas
	$(PROGRAMS)/bench interfaces $(dir $(STATIC_BINARY))kubectl-mas $(STATIC_BINARY) $(RESULTS)

# Measures how a latency target follows a step of the load, at real speed (about 25 minutes).
bench-latency: binaries
	$(SUITE) --nocapture suites::timing::latency::

# Measures how soon the README's autoscaler and the HPA follow a tripled request rate, and tests it with rollouts, failed scrapes and late samples.
bench-reaction: binaries
	@# The tests mostly wait, so all run at once. Each of about 900 pods has an exporter with its own port.
	ulimit -Sn 4096 && $(SUITE) --nocapture --test-threads 3 suites::reaction::$(FILTER)

# Measures the probes' samples, Prometheus' memory for a forecast over 5,000 series, and a slow neighbor (about 10 minutes).
bench-source: binaries
	@# One at a time, because one test's operator watches all namespaces.
	$(SUITE) --nocapture --test-threads 1 $(addsuffix $(FILTER),data::source_load:: suites::timing::source::)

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
