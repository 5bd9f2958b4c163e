"""Shows the progress of a long command."""

import sys
import time

import click

_PROGRESS_INTERVAL_S = 0.2


class ProgressLine:
    """A terminal line with the current step and its estimated time remaining."""

    def __init__(self) -> None:
        self._step = ""
        self._started_at = self._first = self._printed_at = 0.0

    def __call__(self, step: str, fraction: float) -> None:
        """Show that `fraction` of a step is complete, from 0 to 1."""
        now = time.monotonic()
        if step != self._step:
            self._step, self._started_at, self._first, self._printed_at = step, now, fraction, 0.0
        if not sys.stderr.isatty() or now < self._printed_at + _PROGRESS_INTERVAL_S:
            return
        self._printed_at = now
        done = fraction - self._first
        left = ""
        if done > 0:
            seconds = (now - self._started_at) * (1 - fraction) / done
            left = f", {seconds / 60:.0f} min left" if seconds > 90 else f", {seconds:.0f} s left"
        click.echo(f"\r{f'{step}: {fraction:.0%}{left}':<60}", err=True, nl=False)

    def clear(self) -> None:
        """Clear the line."""
        if sys.stderr.isatty() and self._step:
            click.echo(f"\r{'':<60}\r", err=True, nl=False)
