##@+ Releases: the steps of .github/workflows/release.yaml

# The registry for the image and the chart, such as registry.example.com/team. If empty, nodes must import the image
# from a file.
REGISTRY ?=
ARCHITECTURES ?= amd64 arm64
# The repository whose workflow signs; GitHub sets it.
GITHUB_REPOSITORY ?=
HELM_FLAGS ?=
COSIGN_FLAGS ?=
# Empty to leave the plugin out.
PLUGIN ?= kubectl-mas
# A directory with plugin binaries built on other systems, such as darwin_arm64/kubectl-mas.
OTHER_PLUGINS ?=

MACHINE_amd64 := x86_64
MACHINE_arm64 := aarch64
NATIVE := $(if $(filter aarch64,$(shell uname -m)),arm64,amd64)

REPOSITORY := $(or $(REGISTRY),localhost)/metric-autoscaler
INDEX := dist/metric-autoscaler-$(VERSION).oci.tar
CHART := dist/metric-autoscaler-$(VERSION).tgz
RELEASED := $(notdir $(INDEX) $(CHART)) install.yaml crds.yaml namespace-roles.yaml sbom.cdx.json notes.md $(if $(PLUGIN),mas.yaml kubectl-mas-*.tar.gz)
WORK := $(abspath $(BUILT))/release-work
DIGEST = sha256:$$(skopeo inspect --raw oci-archive:$(INDEX) | sha256sum | cut -c-64)
# A node finds an imported image only by its tag.
TAG = $(VERSION)$(if $(REGISTRY),@$(DIGEST))

.PHONY: release
release: release-index release-chart release-plugin sbom tool-kubectl ## Build the release files into dist/ (REGISTRY=where it will be published)
	@$(WITH_TOOLS) $(MAKE) --no-print-directory install-yaml IMG=$(REPOSITORY):$(TAG)
	@$(WITH_TOOLS) kubectl kustomize crds >dist/crds.yaml
	@{ cat config/crd/user_roles.yaml; echo ---; cat config/rbac/metrics_role.yaml; } >dist/namespace-roles.yaml
	@awk '/^## / { is_ours = $$2 == "$(VERSION)"; next } is_ours' CHANGELOG.md >$(WORK)/changes
	@test -s $(WORK)/changes || { echo "CHANGELOG.md has nothing for $(VERSION)" >&2; exit 1; }
	@sed -e '/^<!-- $(if $(REGISTRY),local,published) -->/,/^<!-- end -->/d' $(if $(GITHUB_REPOSITORY),,-e '/^<!-- signed -->/,/^<!-- end -->/d') \
		-e '/^<!--/d; s|@VERSION@|$(VERSION)|g; s|@REGISTRY@|$(REGISTRY)|g; s|@HOME@|$(GITHUB_REPOSITORY)|g' \
		-e "s|@DIGEST@|$(DIGEST)|g; s|@ARCHITECTURES@|$$(cat $(WORK)/architectures)|" $(MAKE_DIR)/release-notes.md | cat - $(WORK)/changes >dist/notes.md
	@cd dist && rm -f checksums.sigstore.json && sha256sum $(RELEASED) >checksums.txt
	@echo "dist/ has the release $(VERSION); its index has $$(cat $(WORK)/architectures). Begin with dist/notes.md."

# Builds a release for this machine's architecture only.
.PHONY: native-release
native-release:
	@$(MAKE) --no-print-directory release ARCHITECTURES=$(NATIVE) PLUGIN= REGISTRY= GITHUB_REPOSITORY=

# Installs the compiler for an architecture.
compiler-%:
	@test -d "$$(rustc --print sysroot)/lib/rustlib/$(MACHINE_$*)-unknown-linux-musl" || rustup target add $(MACHINE_$*)-unknown-linux-musl
	@test $* = $(NATIVE) || { $(call packages,$(MACHINE_$*)-linux-gnu-gcc,gcc-$(subst _,-,$(MACHINE_$*))-linux-gnu libc6-dev-$*-cross); }

# Uses a separate image store, so that the index contains nothing from an earlier build. With REGISTRY, every
# architecture must build.
.PHONY: release-index
release-index: BUILDAH += --root $(WORK)/images --runroot $(WORK)/run
release-index:
	@$(call packages,buildah skopeo,buildah skopeo)
	@rm -rf $(WORK) $(INDEX) && mkdir -p $(WORK) dist
	@# buildah's layers are read-only, so only root could delete them, in the next build or with `cargo clean`.
	@trap 'chmod -R u+w $(WORK)' EXIT; built=; $(foreach architecture,$(ARCHITECTURES), \
	if $(MAKE) --no-print-directory compiler-$(architecture); then \
		$(MAKE) --no-print-directory image-context RUST_TARGET=$(MACHINE_$(architecture))-unknown-linux-musl CONTEXT=$(WORK)/$(architecture); \
		$(BUILD_IMAGE) --platform linux/$(architecture) --manifest index $(WORK)/$(architecture) >/dev/null; \
		built="$${built:+$$built and }$(architecture)"; \
	else echo "$(architecture) cannot be built here" >&2; test -z "$(REGISTRY)"; fi;) \
	[[ $$built = *' and '* ]] || built="$$built only"; echo "$$built" >$(WORK)/architectures
	@$(BUILDAH) manifest push --quiet --all --format oci index oci-archive:$(INDEX):$(REPOSITORY):$(VERSION)

.PHONY: release-chart
release-chart: release-index tool-helm
	@cp --recursive --dereference config/chart $(WORK)/chart && cp LICENSE $(WORK)/chart
	@sed -i "s|^  repository: .*|  repository: $(REPOSITORY)|; $(if $(REGISTRY),s|^  tag: .*|  tag: $(TAG)|)" $(WORK)/chart/values.yaml
	@find $(WORK)/chart -exec touch --date=@$(TIMESTAMP) {} +
	@$(WITH_TOOLS) helm lint --quiet --strict $(WORK)/chart
	@$(WITH_TOOLS) helm package $(WORK)/chart --version $(VERSION) --app-version $(VERSION) --destination dist >/dev/null

# Builds the plugin for each architecture of the image.
.PHONY: release-plugin
release-plugin: release-index
	@rm -f dist/mas.yaml dist/kubectl-mas-*.tar.gz
ifneq ($(PLUGIN),)
	@$(foreach architecture,$(ARCHITECTURES),if test -d $(WORK)/$(architecture); then \
		$(MAKE) --no-print-directory static STATIC_PACKAGE=$(PLUGIN) RUST_TARGET=$(MACHINE_$(architecture))-unknown-linux-musl; \
		install -D $(BUILT)/$(MACHINE_$(architecture))-unknown-linux-musl/release/$(PLUGIN) $(WORK)/plugin/linux_$(architecture)/$(PLUGIN); fi;)
	@$(if $(OTHER_PLUGINS),cp --recursive $(OTHER_PLUGINS)/*_* $(WORK)/plugin)
	@$(MAKE_DIR)/pack-plugin $(WORK)/plugin $(VERSION) $(TIMESTAMP) $(GITHUB_REPOSITORY)
endif

.PHONY: test-release
test-release: binaries ## Smoke-test each operator and plugin binary of `make release` (under qemu-user) and of `cargo install --git`
	@test -f $(INDEX) -a -f dist/mas.yaml || { echo "run make release first" >&2; exit 1; }
	@$(call packages,qemu-aarch64 qemu-x86_64,qemu-user)
	@elsewhere=$$(mktemp -d) && trap "rm -rf $$elsewhere" EXIT && cd $$elsewhere; \
	$(CARGO) install --locked --quiet --debug --git file://$(CURDIR) --rev $$(git -C $(CURDIR) rev-parse HEAD) --root . --target-dir built metric-autoscaler kubectl-mas; \
	mkdir plugins; mv bin/kubectl-mas plugins/; \
	$(foreach architecture,$(filter $(ARCHITECTURES),$(file <$(WORK)/architectures)), \
	skopeo copy --quiet --override-arch $(architecture) oci-archive:$(CURDIR)/$(INDEX) dir:$(architecture); \
	tar --extract --directory $(architecture) --file "$$(ls -S $(architecture)/* | sed -n 1p)"; \
	printf '#!/bin/sh\nexec qemu-$(MACHINE_$(architecture)) %s "$$@"\n' $$PWD/$(architecture)/metric-autoscaler >bin/$(architecture); \
	tar --extract --directory $(architecture) --file $(CURDIR)/dist/kubectl-mas-$(VERSION)-linux_$(architecture).tar.gz; \
	sed 's|/metric-autoscaler "|/kubectl-mas "|' bin/$(architecture) >plugins/$(architecture);) \
	chmod +x bin/* plugins/*; cd $(CURDIR); for plugin in $$elsewhere/plugins/*; do \
		echo "$${plugin##*/}: $$($$plugin --version)"; \
		TESTED_PLUGIN=$$plugin $(SUITE) --quiet plugin::replay::; done; \
	for operator in $$elsewhere/bin/*; do \
		echo "$${operator##*/}: $$($$operator --version)"; \
		TESTED_OPERATOR=$$operator $(SUITE) --quiet --test-threads 3 scaling::up_and_down:: r4_empty_result_counts_as_missing; done

.PHONY: publish
publish: tool-helm ## Push the image and the chart of `make release` (the same REGISTRY=...)
	@test -n "$(REGISTRY)" && grep --quiet --fixed-strings "image: $(REPOSITORY):$(TAG)" dist/install.yaml \
		|| { echo "dist/ is not for REGISTRY='$(REGISTRY)': run make release publish REGISTRY=..." >&2; exit 1; }
	skopeo copy --quiet --all --preserve-digests --digestfile $(WORK)/image.digest oci-archive:$(INDEX) docker://$(REPOSITORY):$(VERSION)
	@$(WITH_TOOLS) helm push $(HELM_FLAGS) $(CHART) oci://$(REGISTRY)/charts 2>&1 | tee $(WORK)/pushed
	@sed -n 's/^Digest: //p' $(WORK)/pushed | grep . >$(WORK)/chart.digest

.PHONY: sign
sign: tool-cosign ## Sign the published artifacts and the checksums: keyless, or with COSIGN_FLAGS='--key FILE'
	@$(WITH_TOOLS) cosign sign --yes $(COSIGN_FLAGS) $(REPOSITORY)@$$(cat $(WORK)/image.digest)
	@$(WITH_TOOLS) cosign sign --yes $(COSIGN_FLAGS) $(REGISTRY)/charts/metric-autoscaler@$$(cat $(WORK)/chart.digest)
	@$(WITH_TOOLS) cosign sign-blob --yes $(COSIGN_FLAGS) --bundle dist/checksums.sigstore.json dist/checksums.txt
