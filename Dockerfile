# The image holds one static binary and its license: no base image, no shell, no package manager, no libraries.
#
#   docker build --tag localhost/metric-autoscaler:0.11.0 .
#
# The build needs BuildKit (Docker 23 or newer, with buildx), Podman or Buildah. With `--platform linux/amd64` or
# `--platform linux/arm64`, it cross-compiles, and needs no emulator. Buildah 1.28 then also needs
# `--build-arg BUILDPLATFORM=…` with the platform of your machine.

# An image of Debian with rustup, the Rust of rust-toolchain.toml, and gcc.
ARG RUST_IMAGE=docker.io/library/rust:1.100.1-slim-bookworm

FROM --platform=$BUILDPLATFORM ${RUST_IMAGE} AS build
ARG TARGETARCH
# The ordinary C compiler suffices for musl: only ring contains C, and it needs no libc.
RUN set -eu; \
    case "$TARGETARCH" in \
        amd64) machine=x86_64 compiler=gcc-x86-64-linux-gnu ;; \
        arm64) machine=aarch64 compiler=gcc-aarch64-linux-gnu ;; \
        *) echo "the image can be built for amd64 and arm64, but not for '$TARGETARCH'" >&2; exit 1 ;; \
    esac; \
    echo "$machine" >/machine; \
    rustup target add "$machine-unknown-linux-musl"; \
    if ! command -v "$machine-linux-gnu-gcc"; then \
        apt-get update; \
        apt-get install --yes --no-install-recommends "$compiler" "libc6-dev-$TARGETARCH-cross"; \
    fi

WORKDIR /source
COPY . .
ARG COMMIT=unknown
# The cache keeps the downloaded and compiled dependencies. Our own crates are touched, because cargo would take the
# files of an older clone as already built.
# With `--file Dockerfile dist/image`, the context of `make image-context` has the binary in place of the sources.
RUN --mount=type=cache,id=metric-autoscaler,target=/cache,sharing=locked set -eu; \
    if [ -f Cargo.toml ]; then \
        target="$(cat /machine)-unknown-linux-musl"; \
        compiler="$(cat /machine)-linux-gnu-gcc"; \
        touch crates/*/src/lib.rs; \
        CARGO_HOME=/cache/cargo TARGET_CC="$compiler" RUSTFLAGS="-Clinker=$compiler" METRIC_AUTOSCALER_COMMIT="$COMMIT" \
            cargo build --locked --release --package metric-autoscaler --target "$target" --target-dir /cache/target; \
        cp "/cache/target/$target/release/metric-autoscaler" .; \
    fi; \
    install -D -m 0755 metric-autoscaler /image/metric-autoscaler; \
    install -m 0644 LICENSE /image/

# `make image-context` derives a Dockerfile from this stage.
FROM scratch
ARG VERSION=0.11.0
ARG COMMIT=unknown
LABEL org.opencontainers.image.title="metric-autoscaler" \
      org.opencontainers.image.description="Scales any Kubernetes workload from PromQL" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${COMMIT}" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image/ /
# A numeric user, so that the kubelet can verify runAsNonRoot.
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/metric-autoscaler"]
