# The operator image, the previous release, and the install manifest. The Makefile includes this file.

##@+ The image, and the install manifest

VERSION := $(shell sed -n '/^\[workspace.package\]/,/^$$/s/^version = "\(.*\)"/\1/p' Cargo.toml)
# The commit's timestamp. `make previous` overrides it.
TIMESTAMP := $(shell git log -1 --format=%ct 2>/dev/null)
COMMIT := $(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null || echo unknown)
# The name includes the host `localhost`, because a kubelet would look for a bare name on Docker Hub.
IMG ?= localhost/metric-autoscaler:$(VERSION)

# musl, because glibc's resolver needs shared libraries. The ordinary C compiler suffices: only ring contains C, and it
# needs no libc.
RUST_TARGET ?= $(shell uname -m)-unknown-linux-musl
CC_OF_TARGET = CC_$(subst -,_,$(RUST_TARGET))
# The C compiler and linker for cross-compiling.
CROSS_CC = $(addsuffix -linux-gnu-gcc,$(filter-out $(shell uname -m),$(firstword $(subst -, ,$(RUST_TARGET)))))
STATIC_PACKAGE ?= metric-autoscaler
STATIC_BINARY = $(BUILT)/$(RUST_TARGET)/release/$(STATIC_PACKAGE)
# Keeps build paths out of the binary, so that one commit always gives the same digest.
REMAP = --remap-path-prefix=$(abspath $(BUILT))=/target --remap-path-prefix=$(or $(CARGO_HOME),$(HOME)/.cargo)=/cargo

$(BUILT)/no_randomness.so: $(MAKE_DIR)/no_randomness.c
	@mkdir -p $(BUILT)
	@cc -shared -fPIC -o $@ $<

.PHONY: static
static: toolchain $(BUILT)/no_randomness.so ## Build the operator as one static binary (the first build takes minutes; STATIC_PACKAGE=kubectl-mas for the plugin)
	@test "$$(uname -s)" = Linux || { echo "this target needs Linux: use make docker-build" >&2; exit 1; }
	@test -d "$$(rustc --print sysroot)/lib/rustlib/$(RUST_TARGET)" || rustup target add $(RUST_TARGET)
	LD_PRELOAD=$(abspath $(BUILT))/no_randomness.so $(CC_OF_TARGET)=$${$(CC_OF_TARGET):-$(or $(CROSS_CC),cc)} \
		RUSTFLAGS="$(strip $(REMAP) $(addprefix -Clinker=,$(CROSS_CC)))" METRIC_AUTOSCALER_COMMIT=$(COMMIT) \
		$(CARGO) build --locked --release --package $(STATIC_PACKAGE) --target $(RUST_TARGET) --target-dir $(BUILT)

# The vfs driver needs no kernel support, and chroot isolation needs no privileges. The build only copies two files.
BUILDAH ?= buildah --storage-driver vfs
BUILD_IMAGE = $(BUILDAH) bud --quiet --isolation chroot --format oci --identity-label=false --timestamp $(TIMESTAMP) \
	--build-arg VERSION=$(VERSION) --build-arg COMMIT=$(COMMIT)
CONTEXT := dist/image
# A tenth above the size of the binary for amd64.
MAX_IMAGE_BYTES := $(shell echo $$((25 << 20)))

.PHONY: buildah
buildah:
	@command -v $(firstword $(BUILDAH)) >/dev/null || { echo "buildah is missing: apt-get install buildah (Debian, Ubuntu) or dnf install buildah (Fedora)" >&2; exit 1; }

.PHONY: image-context
image-context: static ## Write the binary and a Dockerfile that needs no base image to dist/image, for any builder
	@rm -rf $(CONTEXT) && mkdir -p $(CONTEXT)
	@install -m 0755 $(STATIC_BINARY) $(CONTEXT)/ && install -m 0644 LICENSE $(CONTEXT)/
	@sed -n '/^FROM scratch/,$$p' Dockerfile | sed 's|--from=build /image/|LICENSE metric-autoscaler|' >$(CONTEXT)/Dockerfile
	@test $$(stat -c %s $(CONTEXT)/metric-autoscaler) -le $(MAX_IMAGE_BYTES) || { echo "the image would be larger than $(MAX_IMAGE_BYTES) bytes" >&2; exit 1; }

.PHONY: image
image: buildah image-context ## Build the image with this machine's Rust and buildah, and save it as dist/image.tar (IMG=name:tag)
	$(BUILD_IMAGE) --tag $(IMG) $(CONTEXT)
	@rm -f dist/image.tar
	@$(BUILDAH) push --quiet --digestfile dist/image.digest $(IMG) oci-archive:dist/image.tar:$(IMG)
	@echo "$(IMG) is $$(cat dist/image.digest), $$(stat -c %s dist/image.tar) bytes packed"

# The tests of the Dockerfile reach no registry, so they use an image store that has a stand-in for its base image.
STAND_IN := $(CACHE)/tools/rust-stand-in-$(shell sed -n 's/^channel = "\(.*\)"/\1/p' rust-toolchain.toml)
dockerfile-image test-dockerfile: BUILDAH = buildah --storage-driver overlay --root $(STAND_IN)/images --runroot $(STAND_IN)/run

$(STAND_IN)/built:
	@$(call packages,buildah debootstrap,buildah debootstrap)
	@container=$$($(BUILDAH) from scratch); \
	$(MAKE_DIR)/rust-stand-in $$($(BUILDAH) mount $$container); \
	$(BUILDAH) config --env RUSTUP_HOME=/usr/local/rustup --env CARGO_HOME=/usr/local/cargo \
		--env PATH=/usr/local/cargo/bin:/usr/sbin:/usr/bin $$container; \
	$(BUILDAH) commit --quiet --rm $$container localhost/rust-stand-in
	@touch $@

ARCHITECTURE ?= $(NATIVE)
DOCKERFILE_IMG = localhost/metric-autoscaler:dockerfile

# Buildah 1.28 does not define BUILDPLATFORM for a FROM line.
.PHONY: dockerfile-image
dockerfile-image: $(STAND_IN)/built
	@$(MAKE) --no-print-directory docker-build CONTAINER_TOOL='$(BUILDAH)' IMG=$(DOCKERFILE_IMG) \
		BUILD_FLAGS="--pull-never --isolation chroot --platform linux/$(ARCHITECTURE) \
		--build-arg BUILDPLATFORM=linux/$(NATIVE) --build-arg RUST_IMAGE=localhost/rust-stand-in"
	@mkdir -p dist && rm -f dist/dockerfile.tar
	@$(BUILDAH) push --quiet $(DOCKERFILE_IMG) oci-archive:dist/dockerfile.tar:$(DOCKERFILE_IMG)

.PHONY: test-dockerfile
test-dockerfile: ## Build the Dockerfile for each architecture on a stand-in base image, and run the binary (needs root)
	@$(call packages,qemu-aarch64 qemu-x86_64,qemu-user)
	@$(foreach architecture,$(ARCHITECTURES), \
	$(MAKE) --no-print-directory dockerfile-image ARCHITECTURE=$(architecture); \
	container=$$($(BUILDAH) from --pull-never $(DOCKERFILE_IMG)); \
	test "$$($(BUILDAH) inspect --format '{{.OCIv1.Architecture}}' $$container)" = $(architecture); \
	qemu-$(MACHINE_$(architecture)) $$($(BUILDAH) mount $$container)/metric-autoscaler --version; \
	$(BUILDAH) rm $$container >/dev/null;)

# The release that an upgrade starts from: 0.10.0.
PREVIOUS := c32fe6ba142210606ada9072ee566ffaf8b96320
PREVIOUS_IMG := localhost/metric-autoscaler:previous

.PHONY: previous
previous: $(CACHE)/previous/$(PREVIOUS)
	@mkdir -p dist && rm -rf dist/previous && ln -s $< dist/previous

# Builds the previous release's sources with this Makefile's flags, so that shared dependencies are compiled once.
# The size limit of this version does not apply to it.
$(CACHE)/previous/$(PREVIOUS): | buildah toolchain $(BUILT)/no_randomness.so
	@# A shallow clone lacks the commit.
	@git cat-file -e '$(PREVIOUS)^{commit}' 2>/dev/null || git fetch --quiet --depth 1 origin $(PREVIOUS)
	@rm -rf $@.new && mkdir -p $@.new/source
	git archive $(PREVIOUS) | tar --extract --directory $@.new/source
	@# Both versions have the same crate names, so cargo would reuse the other version's artifacts.
	@$(CARGO) clean --quiet --workspace --release --target $(RUST_TARGET)
	$(MAKE) --no-print-directory -C $@.new/source -f $(CURDIR)/Makefile image IMG=$(PREVIOUS_IMG) COMMIT=$(PREVIOUS) \
		TIMESTAMP=$$(git log -1 --format=%ct $(PREVIOUS)) CARGO_TARGET_DIR=$(abspath $(BUILT)) MAX_IMAGE_BYTES=$$((1 << 30))
	@$(CARGO) clean --quiet --workspace --release --target $(RUST_TARGET)
	@mv $@.new/source/dist/image.tar $@.new/ && mv $@.new $@

test-takeover: $(CACHE)/previous/$(PREVIOUS)
test-takeover: export PREVIOUS_OPERATOR = $(CACHE)/previous/$(PREVIOUS)/source/$(CONTEXT)/metric-autoscaler

.PHONY: image-reproducible
image-reproducible: image ## Rebuild the image in a second clone, and compare the digests
	@git diff --quiet HEAD || { echo "commit your changes first: the second build uses a clone of HEAD" >&2; exit 1; }
	@elsewhere=$$(mktemp -d) && trap "rm -rf $$elsewhere" EXIT && git clone --quiet . $$elsewhere \
		&& $(MAKE) --no-print-directory -C $$elsewhere image IMG=$(IMG) CARGO_TARGET_DIR=$$elsewhere/target \
		&& diff dist/image.digest $$elsewhere/dist/image.digest && echo "both builds have the same digest"

.PHONY: push
push: buildah ## Push the built image, and print its digest (IMG=registry/name:tag)
	@mkdir -p dist
	$(BUILDAH) push --digestfile dist/pushed.digest $(IMG)
	@echo "$(IMG) is $$(cat dist/pushed.digest)"

.PHONY: install-yaml
install-yaml: kubectl ## Render config/default into dist/install.yaml (IMG=registry/name:tag)
	@mkdir -p dist
	@$(MANIFESTS) >dist/install.yaml.new
	@test "$$(grep -c '^ *image: ' dist/install.yaml.new)" = 1 || { echo "config/default must contain exactly one image" >&2; exit 1; }
	@mv dist/install.yaml.new dist/install.yaml
	@echo "dist/install.yaml installs $(IMG)"

CARGO_CYCLONEDX := cargo-cyclonedx@0.5.9

.PHONY: sbom
sbom: toolchain ## Write the image's software bill of materials to dist/sbom.cdx.json (CycloneDX)
	@command -v cargo-cyclonedx >/dev/null || { echo "cargo-cyclonedx is missing; installing it (once, some minutes)"; \
		$(CARGO) install --locked --quiet --debug $(CARGO_CYCLONEDX); }
	@mkdir -p dist
	@SOURCE_DATE_EPOCH=$$(git log -1 --format=%ct) cargo-cyclonedx cyclonedx --quiet --manifest-path crates/operator/Cargo.toml \
		--format json --spec-version 1.5 --target $(RUST_TARGET) --no-build-deps --override-filename sbom.cdx
	@# cargo-cyclonedx writes a file beside every crate, and includes the absolute path of the clone.
	@sed 's|file://$(CURDIR)|file://|g' crates/operator/sbom.cdx.json >dist/sbom.cdx.json
	@find crates tools tests -name sbom.cdx.json -delete
