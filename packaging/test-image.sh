#!/bin/sh
# Builds packaging/Dockerfile with Buildah, for the package tests. It needs root, but no registry:
# the base image is a bootstrapped Debian that trusts this machine's certificate authorities.
set -eu
cd "$(dirname "$0")/.."
image=$PWD/.cache/dockerfile.tar
base=${XDG_CACHE_HOME:-$HOME/.cache}/hearth/bookworm.tar
mkdir -p "${image%/*}" "${base%/*}"
rm -f "$image"
unshare --mount --uts true

if [ ! -e "$base" ]; then
    certificates=/usr/local/share/ca-certificates
    # Like Debian's slim image, this one skips disk flushes, manuals and translations.
    mmdebstrap --quiet --variant=apt --format=tar --dpkgopt=force-unsafe-io \
        --dpkgopt="$(printf 'path-exclude=/usr/share/%s/*\n' doc info locale 'man/man?')" \
        --customize-hook="copy-in $certificates ${certificates%/*}" bookworm "$base.part"
    mv "$base.part" "$base"
fi

storage=$(mktemp -d)
trap 'rm -rf "$storage"' EXIT
# vfs copies every layer, but overlay works only on some file systems.
case $(stat --file-system --format=%T "$storage") in
ext* | xfs | btrfs) driver=$(grep -ow overlay /proc/filesystems || echo vfs) ;;
*) driver=vfs ;;
esac
buildah() { unshare --mount buildah --storage-driver="$driver" --root="$storage" --runroot="$storage/run" "$@"; }

container=$(buildah from scratch)
buildah add --quiet "$container" "$base"
bundle=/etc/ssl/certs/ca-certificates.crt
buildah config --env SSL_CERT_FILE=$bundle --env NODE_EXTRA_CA_CERTS=$bundle "$container"
buildah commit --quiet --rm "$container" docker.io/library/debian:bookworm-slim >/dev/null
buildah build --pull-never --format=docker --isolation=chroot \
    --tag "docker-archive:$storage/image:dockerfile" \
    --file packaging/Dockerfile . >"$storage/log" 2>&1 || { tail -n 30 "$storage/log" && exit 1; }
mv "$storage/image" "$image"
