# The targets of a Kubebuilder project, with the same meanings. The Makefile includes this file.

##@ Your cluster (the current kubectl context, or KUBECTL='kubectl --context NAME')

KUBECTL ?= kubectl
CONTAINER_TOOL ?= docker
# Prints config/default with the image IMG.
MANIFESTS = $(KUBECTL) kustomize config/default | sed -E 's|^( +image: ).*|\1$(IMG)|'

.PHONY: kubectl
kubectl:
	@command -v $(firstword $(KUBECTL)) >/dev/null || { echo "kubectl is missing: install it, or set KUBECTL to its path" >&2; exit 1; }

.PHONY: context
context: kubectl
	@$(KUBECTL) config view --minify --output 'jsonpath=kubectl context: {.current-context} ({.clusters[0].cluster.server}){"\n"}' \
		|| { echo "kubectl has no usable context: select one with \`kubectl config use-context NAME\`" >&2; exit 1; }

.PHONY: install
install: context ## Install the CRDs
	$(KUBECTL) apply -k config/crd
	@$(KUBECTL) wait --for=condition=Established --timeout=60s -f crds >/dev/null

.PHONY: uninstall
uninstall: context ## Delete the admission policies and the CRDs, and with them all autoscalers
	for part in crd guard tenants; do $(KUBECTL) delete --ignore-not-found -k config/$$part || exit; done

# The operator uses the Lease of config/default, so it stands by while a deployed operator is the leader.
.PHONY: run
run: context toolchain ## Run the operator on this machine (PROMETHEUS_URL=http://localhost:9090, ARGS='flags')
	@$(BUILD) --bin metric-autoscaler
	@$(KUBECTL) get namespace metric-autoscaler >/dev/null 2>&1 || $(KUBECTL) apply -f config/default/namespace.yaml
	@# The operator must use the same context as kubectl, which a flag in KUBECTL can select.
	@LISTEN_ADDRESS=$${LISTEN_ADDRESS:-127.0.0.1:8080} exec $(PROGRAMS)/metric-autoscaler \
		--kubeconfig <($(KUBECTL) config view --minify --flatten) $(ARGS)

.PHONY: docker-build
docker-build: ## Build the image from the sources (IMG=name:tag, CONTAINER_TOOL=podman)
	$(CONTAINER_TOOL) build --build-arg COMMIT=$(COMMIT) --tag $(IMG) $(BUILD_FLAGS) .

.PHONY: docker-push
docker-push: ## Push that image (IMG=registry/name:tag)
	$(CONTAINER_TOOL) push $(IMG)

.PHONY: deploy
deploy: context ## Install the CRDs and the operator (IMG=name:tag; the settings are in config/manager/source.env)
	$(MANIFESTS) | $(KUBECTL) apply -f -

# The pods end first, because the leader needs its RBAC permissions to store the statuses. The namespace stays, because
# it may contain the user's Secrets and autoscalers. The admission policies stay, because users can still write
# autoscalers, which the next operator would run.
.PHONY: undeploy
undeploy: context ## Remove the operator, and keep the CRDs, the autoscalers, their policies and the namespace
	$(KUBECTL) delete --ignore-not-found --cascade=foreground -k config/manager
	for part in priority rbac network; do $(KUBECTL) delete --ignore-not-found -k config/$$part || exit; done
