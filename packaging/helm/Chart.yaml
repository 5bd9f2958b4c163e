apiVersion: v2
name: hearth
description: A self-hosted chat server that speaks Discord's HTTP API and Gateway
# `make dist` replaces this with Hearth's version, and adds `appVersion`.
version: 0.0.0
# The image has no shell, so the preStop hook needs the built-in `sleep` action.
kubeVersion: ">=1.30.0-0"
