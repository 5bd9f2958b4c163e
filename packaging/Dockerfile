# Builds the image of `make dist` on any machine that has Docker. From the repository root:
#
#     docker build --file packaging/Dockerfile --tag hearth .

FROM docker.io/library/debian:bookworm-slim AS build
SHELL ["/bin/bash", "-o", "pipefail", "-c"]

# These are only build tools. The lock files pin what goes into the image.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates gcc jq make python3-venv \
    && rm -rf /var/lib/apt/lists/*

WORKDIR /src
COPY . .
RUN make setup

# The URL for update checks. See docs/develop/releasing.md.
ARG RELEASE_URL=""
# Debian deletes superseded packages, so an older checkout needs --or-newest.
RUN make dist ARCH="$(dpkg --print-architecture)" FORM=image ARGS="--fast --no-sdist --or-newest" \
    && layer="$(tar -xOf dist/*.oci.tar manifest.json | jq -r '.[0].Layers[0]')" \
    && mkdir /rootfs \
    && tar -xOf dist/*.oci.tar "$layer" | tar -xz --numeric-owner -C /rootfs

# A test keeps this stage in sync with release/image.py.
FROM scratch
COPY --from=build /rootfs/ /
LABEL org.opencontainers.image.title=Hearth
ENV PATH=/usr/bin HEARTH_SERVER_DATA=/data
USER 1000:1000
WORKDIR /data
VOLUME ["/data"]
EXPOSE 80/tcp 443/tcp 443/udp 8080/tcp 8080/udp
HEALTHCHECK --interval=30s --timeout=15s --start-period=300s --retries=3 \
    CMD ["/usr/bin/hearth", "health"]
ENTRYPOINT ["/usr/bin/hearth"]
CMD ["serve"]
