# Builds the HyperVerge images from source. Choose one with --target:
#
#   hyperverge                  a control plane with a local agent (the default)
#   hyperverge-control-plane    the control plane and the CLI
#   hyperverge-agent            the agent
#
# With Podman, add `--format docker`, because the OCI format has no health checks.
#
# This file must work without Buildx, so it uses no BuildKit features, such as cache mounts. Docker's legacy builder
# runs every stage above the target, which is why the agent's stages come first.

ARG NODE_IMAGE=docker.io/library/node:26-bookworm-slim
ARG RUST_IMAGE=docker.io/library/rust:1.100-bookworm
# Any other base must provide glibc 2.36 or newer, libgcc and CA certificates.
ARG BASE=scratch


FROM ${NODE_IMAGE} AS console
WORKDIR /src/control-plane/console
COPY control-plane/console/package.json control-plane/console/package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY docs /src/docs
COPY control-plane/console ./
RUN npm run build


FROM ${RUST_IMAGE} AS build
WORKDIR /src
COPY . .
COPY --from=console /src/control-plane/console/dist control-plane/console/dist
# `dev` builds unoptimised binaries, which is faster.
ARG HYPERVERGE_PACKAGE_PROFILE=release
ENV HYPERVERGE_PACKAGE_PROFILE=${HYPERVERGE_PACKAGE_PROFILE} PREBUILT_CONSOLE=1 CARGO_INCREMENTAL=0
RUN cd "$(scripts/programs)" && \
    install -D -t /out/bin hyperverge hyperverge-agent hyperverge-control-plane


# What `scratch` lacks: libraries, CA certificates and /tmp. There is no shell and no package manager.
FROM build AS minimal-root
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates libc6 libgcc-s1
ARG BASE
RUN mkdir /rootfs && if [ "${BASE}" = scratch ]; then packaging/container/minimal-root /rootfs /out/bin/*; fi

FROM build AS agent-root
RUN packaging/container/install hyperverge-agent /out /rootfs


FROM ${BASE} AS runtime
COPY --from=minimal-root /rootfs /


FROM runtime AS hyperverge-agent
LABEL org.opencontainers.image.title="hyperverge-agent" \
      org.opencontainers.image.description="HyperVerge agent: runs monitoring checks from one region" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=agent-root /rootfs /
ENV HOME=/var/lib/hyperverge-agent
USER 65532:65532
VOLUME /var/lib/hyperverge-agent
HEALTHCHECK --interval=15s --timeout=5s --start-period=20s --retries=3 \
    CMD ["/usr/bin/hyperverge-agent", "healthcheck", "--config", "/etc/hyperverge/agent.toml"]
ENTRYPOINT ["/usr/bin/hyperverge-agent"]
CMD ["run", "--config", "/etc/hyperverge/agent.toml"]


FROM ${RUST_IMAGE} AS packaging-tools
WORKDIR /src
COPY Cargo.toml ./
COPY scripts/set-up scripts/install-packages scripts/
RUN scripts/set-up deb rpm


FROM build AS packaging
COPY --from=packaging-tools /src/.test/tools/bin /usr/local/bin
# "amd64 arm64 armhf" also cross-compiles for the other architectures.
ARG ARCHES=""
RUN scripts/packages --agent-only ${ARCHES} && cp -r target/packages/agent /out/packages


# The packages that the control plane serves to new hosts. `--build-context agent-packages=DIR` replaces them.
FROM scratch AS agent-packages
COPY --from=packaging /out/packages /


FROM build AS control-plane-root
COPY --from=agent-packages / /out/packages
RUN packaging/container/install hyperverge-control-plane /out /rootfs/control-plane && \
    packaging/container/install hyperverge /out /rootfs/one-host


FROM runtime AS hyperverge-control-plane
LABEL org.opencontainers.image.title="hyperverge-control-plane" \
      org.opencontainers.image.description="HyperVerge control plane: API, gateway, scheduler and notifier" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=control-plane-root /rootfs/control-plane /
ENV HOME=/var/lib/hyperverge
# Listen on all interfaces, because loopback is not reachable from outside the container.
ENV HYPERVERGE_SERVER__LISTEN=0.0.0.0:4000
USER 65532:65532
VOLUME /var/lib/hyperverge
EXPOSE 4000/tcp 4433/udp 443/tcp 80/tcp
HEALTHCHECK --interval=15s --timeout=5s --start-period=20s --retries=3 \
    CMD ["/usr/bin/hyperverge-control-plane", "healthcheck", "--config", "/etc/hyperverge/control-plane.toml"]
ENTRYPOINT ["/usr/bin/hyperverge-control-plane"]
CMD ["serve", "--config", "/etc/hyperverge/control-plane.toml"]


FROM runtime AS hyperverge
LABEL org.opencontainers.image.title="hyperverge" \
      org.opencontainers.image.description="HyperVerge all-in-one: control plane and local agent" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=control-plane-root /rootfs/one-host /
ENV HOME=/var/lib/hyperverge
# Makes commands such as `hyperverge-agent status` ignore the control plane's variables.
ENV HYPERVERGE_ONE_HOST=1
USER 65532:65532
VOLUME /var/lib/hyperverge
EXPOSE 4000/tcp 4433/udp 443/tcp 80/tcp
HEALTHCHECK --interval=15s --timeout=5s --start-period=20s --retries=3 \
    CMD ["/usr/bin/hyperverge-control-plane", "healthcheck", "--config", "/etc/hyperverge/control-plane.toml"]
CMD ["/usr/bin/hyperverge", "one-host", "--config", "/etc/hyperverge/control-plane.toml", "--first-url", "https://localhost:4000"]
