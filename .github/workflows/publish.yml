# Pushes a release's images once its draft is published. See docs/develop/releasing.md.
name: Publish the image

on:
  release:
    types: [published]

permissions:
  contents: read
  packages: write

jobs:
  push:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes python3-venv skopeo
          packaging/setup.sh run
      - name: Push the archives of the release
        env:
          GH_TOKEN: ${{ github.token }}
          RELEASE_IMAGE: ghcr.io/${{ github.repository }}
        run: |
          gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*.oci.tar' --pattern SHA256SUMS
          (cd dist && sha256sum --check --ignore-missing SHA256SUMS)
          echo "$GH_TOKEN" | skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          # A fix for an older version must not become the latest image.
          newest=$(gh release list --json isLatest,tagName --jq '.[] | select(.isLatest).tagName')
          options=()
          if [ "$newest" = "$GITHUB_REF_NAME" ]; then options=(--latest); fi
          packaging/setup.sh release push "$RELEASE_IMAGE" "${options[@]}"
