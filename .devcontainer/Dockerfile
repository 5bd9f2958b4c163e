# The environment for development and for the GitHub workflows. The context is the repository root.

# Go and micromamba install some programs of the slow tests, and the newest Python for CI.
FROM docker.io/library/golang:1.26-bookworm AS go
FROM docker.io/mambaorg/micromamba:2.3.2 AS micromamba

FROM docker.io/library/debian:bookworm
COPY --from=go /usr/local/go /usr/local/go
COPY --from=micromamba /bin/micromamba /usr/local/bin/micromamba
ENV LANG=C.UTF-8 PATH=/usr/local/go/bin:$PATH

COPY packaging/test-deps.sh /opt/packaging/test-deps.sh
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends \
        ca-certificates curl gcc git less make openssh-client procps python3-venv sudo \
    && /opt/packaging/test-deps.sh fast --system-only \
    && rm -rf /var/lib/apt/lists/*

# The mounted checkout may belong to another user ID.
RUN git config --system safe.directory '*' \
    && useradd --create-home --uid 1000 --shell /bin/bash dev \
    && echo 'dev ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/dev
USER 1000
