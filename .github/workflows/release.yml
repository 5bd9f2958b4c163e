# Turns a version tag into a draft release. See docs/develop/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    environment: release
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag matches the version
        run: |
          version=$(python3 -c 'import hearth; print(hearth.__version__)')
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but hearth/__init__.py says $version."
            exit 1
          fi
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache: false
      - name: Install the build tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes debian-archive-keyring gcc gcc-aarch64-linux-gnu minisign python3-venv
          make setup
          packaging/setup.sh release fetch amd64 arm64
      # Naming the architectures turns a missing compiler into an error instead of a partial release.
      - name: Build and sign the packages
        env:
          RELEASE_URL: ${{ vars.RELEASE_URL || format('{0}/{1}/releases/latest/download/SHA256SUMS', github.server_url, github.repository) }}
          RELEASE_IMAGE: ghcr.io/${{ github.repository }}
          MAINTAINER: ${{ vars.MAINTAINER }}
          MINISIGN_SECRET_KEY: ${{ secrets.MINISIGN_SECRET_KEY }}
        run: |
          key=$(mktemp)
          trap 'rm -f "$key"' EXIT
          echo "${MINISIGN_SECRET_KEY:?add this secret to the release environment}" >"$key"
          unset MINISIGN_SECRET_KEY
          make dist ARCH='amd64 arm64' SIGNING_KEY="$key"
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist/
          if-no-files-found: error

  draft:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - name: Create the draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          prerelease=true
          if [[ $GITHUB_REF_NAME =~ ^v[0-9.]+$ ]]; then prerelease=false; fi
          gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --prerelease="$prerelease" \
            --title "Hearth ${GITHUB_REF_NAME#v}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
