"""Runs a benchmark with browsers and a virtual sound card apart from the machine's own."""

import os
import shutil
import subprocess
import tempfile

from perf.support.harness import BenchmarkError, cache_dir, module_command
from perf.support.registry import Scale

PROGRAMS = ("unshare", "ip", "nft", "caddy", "pulseaudio", "pacat", "firefox-esr")


def run_in_namespace(module: str, scale: Scale, *programs: str) -> bytes:
    """Return a module's output. It gets a new network namespace and a temporary home directory."""
    path = f"{os.environ['PATH']}:/usr/sbin:/sbin"
    if missing := [name for name in (*PROGRAMS, *programs) if not shutil.which(name, path=path)]:
        raise BenchmarkError(f"install {', '.join(missing)}: see perf/README.md")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home:
        env = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
        env |= {"PATH": path, "HOME": home, "XDG_RUNTIME_DIR": home, "no_proxy": "*"}
        env["HEARTH_PERF_CACHE"] = str(cache_dir())
        options = ["--quick"] if scale.quick else []
        command = module_command(module, home, *options)
        # Only the real root may give the audio threads the priority that they have on a desktop.
        unshare = ["unshare", "-n"] if os.geteuid() == 0 else ["unshare", "-r", "-n"]
        child = subprocess.run([*unshare, *command], env=env, stdout=subprocess.PIPE)
    if child.returncode:
        raise BenchmarkError("the call failed with the error above")
    return child.stdout
