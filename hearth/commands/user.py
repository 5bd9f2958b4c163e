"""`hearth admin user`: accounts of people. Some commands accept bots too."""

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from hearth.commands.exports import fetch_export
from hearth.commands.operator import (
    Operator,
    be_sure,
    by_first_operator,
    by_operator,
    irrevocable,
    paged,
    some,
)
from hearth.core import names


@click.group()
def user() -> None:
    """Accounts of people."""


@user.command("create")
@click.argument("name")
@click.option("--password-stdin", is_flag=True, help="Read the password from standard input.")
@click.option("--link", is_flag=True, help="Print a link with which the person sets a password.")
@by_first_operator
def create_user(operator: Operator, name: str, password_stdin: bool, link: bool) -> None:
    """Create an account and print its first token."""
    if link and password_stdin:
        raise click.UsageError("Use either --password-stdin or --link, not both.")
    name = _valid(name)
    password = None
    if password_stdin:
        password = _password()
    elif not link:
        password = click.prompt("Password", hide_input=True, confirmation_prompt=True)
    made = operator.call("create_user", {"username": name, "password": password})
    if link:
        made |= operator.call("create_reset_link", {"user": made["id"]})
    text = f"Created {made['username']} ({made['id']}). Token: {made['token']}"
    operator.show(made, text, *([made["link"]] if link else []))


def _valid(name: str) -> str:
    """Return a username in lowercase, as the web client sends it. Exit if it is invalid."""
    normal = names.normal(name)
    problem = names.problem(normal, by_operator=True)
    if problem is None:
        return normal
    _, code, text = problem
    if code == "USERNAME_INVALID":
        raise click.ClickException(f"{name}: {text}")
    raise click.ClickException(
        f"{name} is not a valid username. Use 2 to 32 letters from a to z, digits, underscores and"
        " dots, but no two dots in a row."
    )


def _password() -> str:
    """Read one line from standard input. Windows begins such files with a byte-order mark."""
    line = sys.stdin.buffer.readline()
    try:
        text = line.decode("utf-8-sig").rstrip("\r\n")
    except UnicodeDecodeError:
        text = "\0"
    if "\0" in text:
        raise click.ClickException("The password on standard input is not UTF-8 text.")
    return text


@user.command("token")
@click.argument("name", metavar="USER")
@by_operator
def create_token(operator: Operator, name: str) -> None:
    """Create another token for a person or bot, and print it."""
    made = operator.call("create_token", {"user": name})
    operator.show(made, made["token"])


@user.command("reset")
@click.argument("name", metavar="USER")
@click.option("--remove-passkeys", is_flag=True, help="Delete the person's passkeys.")
@click.option("--remove-sso", is_flag=True, help="Unlink the person's accounts at providers.")
@click.option("--remove-second-factor", is_flag=True, help="Turn off two-factor login.")
@click.option("--remove-all", is_flag=True, help="All three, the password and the e-mail address.")
@by_operator
def reset_user(
    operator: Operator,
    name: str,
    remove_passkeys: bool,
    remove_sso: bool,
    remove_second_factor: bool,
    remove_all: bool,
) -> None:
    """Print a link that sets a new password. It works once, within a day.

    Each option takes effect at once, and ends all sessions of the account.
    """
    remove = {
        "passkeys": remove_passkeys or remove_all,
        "identities": remove_sso or remove_all,
        "second_factor": remove_second_factor or remove_all,
        "password": remove_all,
    }
    if any(remove.values()):
        made = operator.call("recover_user", {"user": name, "remove": remove})
    else:
        made = operator.call("create_reset_link", {"user": name})
    operator.show(made, made["link"])


@user.command("disable")
@click.argument("name", metavar="USER")
@by_operator
def disable_user(operator: Operator, name: str) -> None:
    """Lock an account and end its sessions."""
    operator.call("suspend_user", {"user": name})
    operator.show({}, f"{name} can no longer log in.")


@user.command("enable")
@click.argument("name", metavar="USER")
@by_operator
def enable_user(operator: Operator, name: str) -> None:
    """Unlock an account that was disabled."""
    operator.call("restore_user", {"user": name})
    operator.show({}, f"{name} can log in again.")


@user.command("delete")
@click.argument("name", metavar="USER")
@click.option("--purge", is_flag=True, help="Also delete all messages of the account.")
@irrevocable
@by_operator
def delete_user(operator: Operator, name: str, purge: bool, yes: bool) -> None:
    """Delete a person and their bots, or a bot, permanently."""
    messages = " and all their messages" if purge else ""
    be_sure(f"Delete {name}{messages}, for good?", yes)
    operator.call("delete_user", {"user": name, "purge": purge})
    operator.show({}, f"{name} is deleted.")


@user.command("export")
@click.argument("name", metavar="USER")
@click.argument("file", type=click.Path(path_type=Path))
@by_operator
def export_user(operator: Operator, name: str, file: Path) -> None:
    """Write all data of an account to a new zip file. The operator log records it."""
    fetch_export(operator, "export_user", {"user": name}, file)
    operator.show({"file": str(file)}, f"{file} contains the data of {name}.")


@user.command("list")
@paged
@by_operator
def list_users(operator: Operator, after: int, limit: int) -> None:
    """List people, by ID."""
    value = operator.call("list_users", {"after": after, "limit": limit})
    operator.lines(value, (f"{u['id']} {u['username']} {u['state']}" for u in value["users"]))


@user.command("show")
@click.argument("name", metavar="USER")
@by_operator
def show_user(operator: Operator, name: str) -> None:
    """Show an account, its guilds and its bots."""
    value = operator.call("show_account", {"user": name})
    kind = "bot" if value["bot"] else "person"
    factor = "two-factor login on" if value["mfa"] else "two-factor login off"
    mail = f"e-mail {value['email']}{'' if value['verified'] else ', not confirmed'}"
    lines = [
        f"{value['id']} {value['username']}, {kind}, {value['state']},"
        f" created {value['created_at']}",
        f"{some(value['sessions'], 'session')}, {factor}",
        *([mail] if value["email"] else []),
        *_ways_in(value.get("ways_in")),
        *(f"bot {each}" for each in value["bots"]),
        *(
            f"{'owns' if each['owner'] else 'is in'} {each['name']} ({each['id']})"
            for each in value["guilds"]
        ),
    ]
    operator.lines(value, lines)


def _ways_in(ways: dict[str, Any] | None) -> Iterator[str]:
    """Yield a line for each way to log in that is not an ordinary password."""
    if ways is None:
        return
    if not ways["password"]:
        yield "no password"
    for each in ways["passkeys"]:
        void = "" if each["usable"] else f", only for {each['domain']}"
        yield f"passkey {each['name']}, last used {each['last_used'] or 'never'}{void}"
    for each in ways["identities"]:
        void = "" if each["provider"] else ", no longer a provider"
        yield f"linked to {each['subject']} at {each['issuer']}{void}"


@user.command("sessions")
@click.argument("name", metavar="USER")
@by_operator
def list_sessions(operator: Operator, name: str) -> None:
    """List the sessions of an account. `user logout` accepts their IDs."""
    value = operator.call("list_sessions", {"user": name})
    operator.lines(
        value,
        (
            f"{s['id']} {s['os'] or '-'} {s['platform'] or '-'} last used {s['last_used_at']}"
            for s in value["sessions"]
        ),
    )


@user.command("logout")
@click.argument("name", metavar="USER")
@click.option("--session", metavar="ID", help="End only this session.")
@by_operator
def logout_user(operator: Operator, name: str, session: str | None) -> None:
    """End the sessions of an account and revoke their tokens."""
    value = operator.call("end_sessions", {"user": name, "session": session})
    operator.show(value, f"Ended {some(value['ended'], 'session')} of {name}.")
