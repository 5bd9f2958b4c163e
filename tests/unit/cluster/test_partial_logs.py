"""The partial logs that are cast to `MessageLog` match it. The type checker cannot verify that."""

from inspect import getmembers, iscoroutinefunction, isfunction, signature

import pytest

from hearth.core.messages.log import MessageLog
from hearth.net.cluster.remote_log import RemoteLog

OWN_METHODS: dict[type, set[str]] = {
    RemoteLog: {"update_heads", "prune"},
}


@pytest.mark.parametrize("log", OWN_METHODS)
def test_methods_match_the_protocol(log: type) -> None:
    for name, method in getmembers(log, isfunction):
        if not name.startswith("_") and name not in OWN_METHODS[log]:
            declared = getattr(MessageLog, name)
            assert iscoroutinefunction(method) == iscoroutinefunction(declared), name
            assert set(signature(method).parameters) <= set(signature(declared).parameters), name
