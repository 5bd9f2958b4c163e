"""`hearth admin user`: user accounts. Some commands also accept bots."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from hearth.commands.admin.client import (
    AdminClient,
    admin_command,
    confirm,
    pagination_options,
    read_stdin_line,
    setup_command,
    yes_option,
)
from hearth.commands.admin.exports import fetch_export
from hearth.commands.admin.local_copies import describe_local_copies
from hearth.commands.formatting import pluralize
from hearth.core.users import usernames
from hearth.util.text import escape_and_indent


@click.group()
def user() -> None:
    """Manage user accounts."""


@user.command("create")
@click.argument("name")
@click.option("--password-stdin", is_flag=True, help="Read the password from standard input.")
@click.option("--link", is_flag=True, help="Print a link that lets the user set a password.")
@setup_command
def create_user(operator: AdminClient, name: str, password_stdin: bool, link: bool) -> None:
    """Create an account and print its first token."""
    if link and password_stdin:
        raise click.UsageError("Use either --password-stdin or --link, not both.")
    name = _validate_username(name)
    password = None
    if password_stdin:
        password = read_stdin_line("password")
    elif not link:
        password = click.prompt("Password", hide_input=True, confirmation_prompt=True)
    created = operator.call("create_user", {"username": name, "password": password})
    if link:
        created |= operator.call("create_reset_link", {"user": created["id"]})
    text = f"Created {created['username']} ({created['id']}). Token: {created['token']}"
    operator.show(created, text, *([created["link"]] if link else []))


def _validate_username(name: str) -> str:
    """Return a username in lowercase, as the web client sends it. Exit if it is invalid."""
    normal = usernames.parse_username(name)
    problem = usernames.username_problem(normal, by_operator=True)
    if problem is None:
        return normal
    _, code, text = problem
    if code == "USERNAME_INVALID":
        raise click.ClickException(f"{name}: {text}")
    raise click.ClickException(
        f"{name} is not a valid username. Use 2 to 32 letters from a to z, digits, underscores and"
        " dots, without consecutive dots."
    )


@user.command("token")
@click.argument("name", metavar="USER")
@admin_command
def create_token(operator: AdminClient, name: str) -> None:
    """Create another token for a user or bot, and print it."""
    created = operator.call("create_token", {"user": name})
    operator.show(created, created["token"])


@user.command("reset")
@click.argument("name", metavar="USER")
@click.option("--remove-passkeys", is_flag=True, help="Delete the user's passkeys.")
@click.option("--remove-sso", is_flag=True, help="Unlink the user's single sign-on accounts.")
@click.option("--remove-second-factor", is_flag=True, help="Turn off two-factor login.")
@click.option(
    "--remove-all", is_flag=True, help="All of the above, plus the password and email address."
)
@admin_command
def reset_user(
    operator: AdminClient,
    name: str,
    remove_passkeys: bool,
    remove_sso: bool,
    remove_second_factor: bool,
    remove_all: bool,
) -> None:
    """Print a one-time password reset link, which is valid for a day.

    Each option takes effect immediately, and ends all of the account's sessions.
    """
    remove = {
        "passkeys": remove_passkeys or remove_all,
        "identities": remove_sso or remove_all,
        "second_factor": remove_second_factor or remove_all,
        "password": remove_all,
    }
    if any(remove.values()):
        created = operator.call("recover_user", {"user": name, "remove": remove})
    else:
        created = operator.call("create_reset_link", {"user": name})
    operator.show(created, created["link"])
    if created.get("ended") and not operator.as_json:
        click.echo("Removed or stopped:", err=True)
        for item in created["ended"]:
            click.echo(escape_and_indent(_format_item(item)), err=True)
    if remove_all:
        _warn_of_remains(operator, name)


@user.command("secure")
@click.argument("name", metavar="USER")
@admin_command
def secure_user(operator: AdminClient, name: str) -> None:
    """Get an intruder out of an account, and print a password reset link for its owner.

    This ends all sessions, and removes the password, the passkeys and whatever else lets somebody
    in. An email address, authenticator or bot token stays if it is older than 30 days. A username
    that was changed in that time is restored.
    """
    value = operator.call("secure_user", {"user": name})
    lines = [f"{name} is logged out everywhere."]
    if value["ended"]:
        lines += ["Removed or stopped:", *map(_format_item, value["ended"])]
    if value["items"]:
        lines.append(f"Check these with {name}. `hearth admin user review` can remove them:")
        lines += map(_format_item, value["items"])
    lines += ["Give them this link, which sets a new password within a day:", value["link"]]
    operator.show(value, *lines)


@user.command("review")
@click.argument("name", metavar="USER")
@click.option("--remove", nargs=2, metavar="TYPE ID", help="Remove this item first.")
@admin_command
def review_user(operator: AdminClient, name: str, remove: tuple[str, str] | None) -> None:
    """List the ways into an account, and what was created in its name in the last 30 days."""
    if remove:
        operator.call("remove_user_item", {"user": name, "type": remove[0], "id": remove[1]})
    value = operator.call("review_user", {"user": name})
    operator.show_list(value, map(_format_item, value["items"]))


def _format_item(item: dict[str, Any]) -> str:
    details = [item["name"], item["place"] and f"in {item['place']}"]
    details.append(item["created_at"] and f"added {item['created_at'][:10]}")
    return f"{item['type']} {item['id']} {', '.join(filter(None, details))}".rstrip()


def _warn_of_remains(operator: AdminClient, name: str) -> None:
    """Say on standard error what an intruder could still use. Scripts read standard output."""
    if operator.as_json or not (items := operator.call("review_user", {"user": name})["items"]):
        return
    click.echo("These remain. `hearth admin user review` can remove them:", err=True)
    for item in items:
        click.echo(escape_and_indent(_format_item(item)), err=True)


@user.command("history")
@click.argument("name", metavar="USER")
@click.option("--before", metavar="ID", type=int, help="List only entries older than this one.")
@click.option("--limit", type=int, default=50, show_default=True, help="The number of entries.")
@admin_command
def list_history(operator: AdminClient, name: str, before: int | None, limit: int) -> None:
    """List an account's logins and security changes of the last 90 days, newest first."""
    value = operator.call("list_user_history", {"user": name, "before": before, "limit": limit})
    fields = "id", "created_at", "type", "detail", "os", "platform"
    lines = (" ".join(event[field] or "-" for field in fields) for event in value["events"])
    operator.show_list(value, lines)


@user.command("disable")
@click.argument("name", metavar="USER")
@admin_command
def disable_user(operator: AdminClient, name: str) -> None:
    """Lock an account and end its sessions."""
    operator.call("suspend_user", {"user": name})
    operator.show({}, f"{name} can no longer log in.")


@user.command("enable")
@click.argument("name", metavar="USER")
@admin_command
def enable_user(operator: AdminClient, name: str) -> None:
    """Unlock an account that was disabled."""
    operator.call("restore_user", {"user": name})
    operator.show({}, f"{name} can log in again.")


@user.command("delete")
@click.argument("name", metavar="USER")
@click.option("--purge", is_flag=True, help="Also delete all messages of the account.")
@yes_option
@admin_command
def delete_user(operator: AdminClient, name: str, purge: bool, yes: bool) -> None:
    """Delete a user and their bots, or a bot, permanently."""
    messages = " and all their messages" if purge else ""
    confirm(f"Delete {name}{messages} permanently?", yes)
    operator.call("delete_user", {"user": name, "purge": purge})
    operator.show({}, f"Deleted {name}.", *describe_local_copies(operator))


@user.command("export")
@click.argument("name", metavar="USER")
@click.argument("file", type=click.Path(path_type=Path))
@admin_command
def export_user(operator: AdminClient, name: str, file: Path) -> None:
    """Export an account's data to a new zip file. The operator log records it."""
    fetch_export(operator, "export_user", {"user": name}, file)
    operator.show({"file": str(file)}, f"{file} contains the data of {name}.")


@user.command("list")
@pagination_options
@admin_command
def list_users(operator: AdminClient, after: int, limit: int) -> None:
    """List users, by ID."""
    value = operator.call("list_users", {"after": after, "limit": limit})
    operator.show_list(value, (f"{u['id']} {u['username']} {u['state']}" for u in value["users"]))


@user.command("show")
@click.argument("name", metavar="USER")
@admin_command
def show_user(operator: AdminClient, name: str) -> None:
    """Show an account, its guilds and its bots."""
    value = operator.call("show_account", {"user": name})
    kind = "bot" if value["bot"] else "person"
    factor = "two-factor login on" if value["mfa"] else "two-factor login off"
    email = f"email {value['email']}{'' if value['verified'] else ', not confirmed'}"
    lines = [
        f"{value['id']} {value['username']}, {kind}, {value['state']},"
        f" created {value['created_at']}",
        f"{pluralize(value['sessions'], 'session')}, {factor}",
        *([email] if value["email"] else []),
        *_format_login_methods(value.get("ways_in")),
        *(f"bot {bot}" for bot in value["bots"]),
        *(
            f"{'owns' if guild['owner'] else 'is in'} {guild['name']} ({guild['id']})"
            for guild in value["guilds"]
        ),
    ]
    operator.show_list(value, lines)


def _format_login_methods(methods: dict[str, Any] | None) -> Iterator[str]:
    """Yield a line for each login method other than a password."""
    if methods is None:
        return
    if not methods["password"]:
        yield "no password"
    for method in methods["passkeys"]:
        note = "" if method["usable"] else f", only for {method['domain']}"
        yield f"passkey {method['name']}, last used {method['last_used'] or 'never'}{note}"
    for method in methods["identities"]:
        note = "" if method["provider"] else ", no longer a provider"
        yield f"linked to {method['subject']} at {method['issuer']}{note}"


@user.command("sessions")
@click.argument("name", metavar="USER")
@admin_command
def list_sessions(operator: AdminClient, name: str) -> None:
    """List the sessions of an account. `user logout` accepts their IDs."""
    value = operator.call("list_sessions", {"user": name})
    operator.show_list(
        value,
        (
            f"{s['id']} {s['os'] or '-'} {s['platform'] or '-'} last used {s['last_used_at']}"
            for s in value["sessions"]
        ),
    )


@user.command("logout")
@click.argument("name", metavar="USER")
@click.option("--session", metavar="ID", help="End only this session.")
@admin_command
def logout_user(operator: AdminClient, name: str, session: str | None) -> None:
    """End the sessions of an account and revoke their tokens."""
    value = operator.call("end_sessions", {"user": name, "session": session})
    operator.show(value, f"Ended {pluralize(value['ended'], 'session')} for {name}.")
