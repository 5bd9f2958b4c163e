"""Everyday actions wait for few round trips between a cluster's hosts.

`HEARTH_CASES` selects actions by a regular expression. With `-s`, each prints its requests.
"""

import os
import re
import sys

import pytest

from tests.support.cluster.namespaces import can_create_namespaces
from tests.support.cluster.round_trips import ACTIONS, open_scene
from tests.support.requirements import unsupported

pytestmark = [pytest.mark.timeout(400)]

MAX_ROUND_TRIPS = {
    "post": 4,
    "change_role": 4,
    "log_in": 10,
    "resume_elsewhere": 6,
    "accept_invite": 10,
    "open_dm_and_post": 15,
}

ATTEMPTS = 6
"""A heartbeat can delay a step by a round trip."""


async def test_actions_keep_their_round_trip_budgets(tmp_path, s3):
    if not can_create_namespaces():
        unsupported("network namespaces")
    faults = []
    async with open_scene(tmp_path, s3) as scene:
        for name in filter(re.compile(os.environ.get("HEARTH_CASES", "")).search, ACTIONS):
            for _ in range(ATTEMPTS):
                sample = await scene.count(name)
                report = f"{name} takes {sample.round_trips} round trips:\n{sample.trace}"
                sys.stdout.write(f"{report}\n")
                if sample.round_trips <= MAX_ROUND_TRIPS[name]:
                    break
            else:
                faults.append(report)
    assert not faults, "\n\n".join(faults)
