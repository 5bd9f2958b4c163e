"""Derives an earlier version's image from the current one, which is much cheaper than a build."""

from tests.packages.chroot import PACKAGES
from tests.support.earlier_versions import LAST_RELEASE, cached_source
from tests.support.packages.engine import Engine


def derive_image(engine: Engine, current: str, name: str) -> None:
    """Tag an image with the last release's server, and the current libraries and web client."""
    folder = cached_source(LAST_RELEASE)
    engine.shell(f"""
        podman create --name earlier --image-volume=ignore {current}
        cd "$(podman mount earlier)"
        rm etc/hearth-image
        chmod 700 data
        cd usr/lib/hearth
        find {PACKAGES}/hearth -mindepth 1 -maxdepth 1 ! -name web -exec rm -r {{}} +
        tar -c -C {folder} --exclude=hearth/web --exclude=__pycache__ --mode=a+rX hearth |
            tar -x -C {PACKAGES}
        bin/python3 -m compileall -q --invalidation-mode unchecked-hash {PACKAGES}/hearth
        cd /
        podman commit --quiet --pause=false --include-volumes earlier {name}
        podman rm earlier
    """)
