"""Each feature of each interface is in the `wide` benchmark, or has a reason not to be."""

from collections.abc import Iterable, Iterator

import click
from msgspec import inspect

from hearth.cli import main
from hearth.core.operations import OPERATIONS
from hearth.net.gateway.protocol import CLIENT_OPCODES
from hearth.net.rest.archive.routes import ROUTES
from hearth.net.voice import protocol as voice_protocol
from perf.support.wide import archive, cli, gateway, inputs, rest, voice
from perf.support.wide.report import RANKINGS, format_rankings, rank
from perf.support.wide.rows import Cost, Row
from tests.support.growth.exceptions import UNMEASURED, listed
from tests.support.sweeps.requests import PLACEHOLDER


def assert_covers(features: Iterable[str], cases: Iterable[str], exceptions: list[str]) -> None:
    """Fail if a feature has neither a case nor an exception, or if an exception is outdated."""
    assert {*features} - {*cases} == {*exceptions}


def list_commands(command: click.Command, *words: str) -> Iterator[str]:
    if not isinstance(command, click.Group) or command.invoke_without_command:
        yield " ".join(words)
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            yield from list_commands(subcommand, *words, name)


def has_long_list(kind: inspect.Type, depth: int = 3) -> bool:
    match kind:
        case inspect.Metadata():
            return has_long_list(kind.type, depth)
        case inspect.UnionType():
            return any(has_long_list(option, depth) for option in kind.types)
        case inspect.StructType():
            return depth > 0 and any(has_long_list(each.type, depth - 1) for each in kind.fields)
        case inspect.CollectionType() | inspect.DictType():
            return kind.max_length is None or kind.max_length >= inputs.MIN_LIST_LENGTH
        case _:
            return False


def test_each_rest_operation_has_a_case() -> None:
    routed = [name for name, operation in OPERATIONS.items() if operation.path]
    cases = [case.name.split()[0] for case in rest.list_rest_cases()]
    assert_covers(routed, cases, [name for name in listed(UNMEASURED) if name in routed])


def test_each_long_list_has_a_case_in_which_it_grows() -> None:
    with_lists = [
        name
        for name, operation in OPERATIONS.items()
        for form in (operation.query, operation.body)
        if operation.path and name not in listed(UNMEASURED)
        if form is not None and has_long_list(inspect.type_info(form))
    ]
    cases = [request.name for request in inputs.INPUTS.values()]
    assert_covers(with_lists, cases, listed(inputs.UNSCALED))


def test_each_opcode_has_a_case() -> None:
    assert {payload.op for payload in gateway.PAYLOADS.values()} == CLIENT_OPCODES


def test_each_voice_opcode_has_a_case() -> None:
    opcodes = {
        *voice_protocol._HANDSHAKE_TYPES,
        *voice_protocol._PAYLOAD_TYPES,
        *voice_protocol.CLIENT_OPCODES,
        voice_protocol.HEARTBEAT,
        voice_protocol.MEDIA_SINK_WANTS,
    }
    cases = {payload.op for payload in voice.PAYLOADS.values()}
    assert opcodes - cases == set().union(*voice.UNMEASURED.values())


def test_each_command_has_a_case() -> None:
    commands = {*list_commands(main)}
    assert commands >= cli.COMMANDS.keys()
    assert_covers(commands, cli.COMMANDS, listed(cli.UNMEASURED))


def test_each_archive_route_has_a_case() -> None:
    assert archive.PATHS.keys() == ROUTES.keys()
    for name, path in archive.PATHS.items():
        assert ROUTES[name].fullmatch(PLACEHOLDER.sub("1", path)), name


def test_the_worst_case_of_any_part_comes_first() -> None:
    rows = {
        "rest": [Row("noisy", Cost(0.1), Cost(4)), Row("heavy", Cost(900), Cost(1000))],
        "cli": [Row("quadratic", Cost(8), Cost(800))],
    }
    by_growth = [row.name for row in rank(rows, RANKINGS["Growth in CPU"])]
    assert by_growth == ["cli quadratic", "rest heavy", "rest noisy"]
    title, worst, *_ = format_rankings(rows, count=1)
    assert (title, worst.split()[-1]) == ("CPU", "heavy")
