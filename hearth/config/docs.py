"""Writes `config.example.toml` and `docs/reference/configuration.md` from the settings."""

import ast
import inspect
import re
import textwrap
from itertools import pairwise
from posixpath import normpath
from typing import cast

import msgspec
from msgspec.structs import FieldInfo

from hearth.config.convert import describe_type, get_meta
from hearth.config.load import env_var_name
from hearth.config.sections import SECTIONS, SsoConfig

_ALL_SECTIONS = {**SECTIONS, "sso.ID": SsoConfig}
"""Every kind of section."""

_LINK = re.compile(r"\[([^\]]+)\]\(([^)#]+)[^)]*\)")

_INTRODUCTION = """\
# Configuration

All settings are optional. To change one, put it in a [TOML](https://toml.io/) config file:

```toml
[http]
listen = ["0.0.0.0:8080"]

[registration]
mode = "open"
```

Then start Hearth with `hearth serve --config FILE`. `config.example.toml` lists every setting with
its default. Hearth reads this file once at startup, so restart it after a change.

Settings come from five sources. Later ones win:

1. the defaults, and your choices on the [setup page](#setup)
2. the [console](../operate/console.md#settings), for common settings at runtime
3. the file named by `--config`
4. environment variables: `HEARTH_SECTION_KEY`, for example `HEARTH_HTTP_LISTEN`
5. the options `--data` and `--listen`

An invalid value, an unknown key, or an unknown section in the file prevents startup. The error
names the source, the valid values, the entry of a list or table, and the likely cause. It never
quotes a secret. Doubtful input gets a warning in the log and in `hearth doctor`.

| Input | How Hearth reads it |
| --- | --- |
| Lists | Commas and semicolons of any script, and whitespace, separate the items. |
| Quotes and spaces around a value | Removed. Secrets and names keep them, with a warning. |
| Booleans in variables | `true`, `yes`, `on` or `1`, and `false`, `no`, `off` or `0`. |
| Paths | `~` and `$NAME` are expanded, unless the path exists as written. |
| Relative paths | They start at the working directory, not at the config file. |
| Passwords in URLs | Encoded for you. Percent-encode `%`, `/` and `@` to rule out ambiguity. |
| An empty variable | Clears a list from the config file or the defaults. Otherwise it is ignored. |
| An empty variable for the data's location, the certificate or `cluster.address` | An error. |
| Other `HEARTH_` variables | Ignored with a warning. Those that Kubernetes sets get none. |

| Section | Settings for |
| --- | --- |
"""

_UNITS = {1 << 10: "KiB", 1 << 20: "MiB", 1 << 30: "GiB", 1 << 40: "TiB"}


def read_docstrings() -> dict[str, dict[str, str]]:
    """Return the docstring of every key, by section and key, read from the source."""
    docstrings: dict[str, dict[str, str]] = {}
    for section, kind in _ALL_SECTIONS.items():
        body = cast(ast.ClassDef, ast.parse(inspect.getsource(kind)).body[0]).body
        docstrings[section] = {}
        for statement, after in pairwise(body):
            match statement, after:
                case (
                    ast.AnnAssign(target=ast.Name(id=key)),
                    ast.Expr(value=ast.Constant(value=str(text))),
                ):
                    docstrings[section][key] = " ".join(text.split())
                case _:
                    pass
    return docstrings


def render_example() -> str:
    """Return `config.example.toml`: every key with its explanation and default, commented out."""
    lines = [
        "# Every setting of Hearth with its default. `make tables` writes this file.",
        "# Start with it: hearth serve --config FILE. An environment variable overrides a key:",
        "# HEARTH_SECTION_KEY, for example HEARTH_LIMITS_SCALE=2.",
    ]
    for section, texts in read_docstrings().items():
        head = f"[{section}]" if section in SECTIONS else f"#[{section.replace('ID', 'club')}]"
        lines += ["", *_format_comment(" ".join(_describe_section(section))), head]
        for field in msgspec.structs.fields(_ALL_SECTIONS[section]):
            lines += [
                "",
                *_format_comment(texts[field.name]),
                f"#{field.name} = {_format_default(field)}",
            ]
    return "\n".join(lines) + "\n"


def render_reference() -> str:
    """Return the reference page: every key with its explanation, values and default."""
    parts = [_INTRODUCTION]
    anchors = {section: section.replace(".", "").lower() for section in _ALL_SECTIONS}
    parts += [
        f"| [`[{section}]`](#{anchors[section]}) | {_describe_section(section)[0]} |\n"
        for section in _ALL_SECTIONS
    ]
    for section, texts in read_docstrings().items():
        parts.append(
            f"\n## [{section}]\n\n" + "\n\n".join(map(_wrap, _describe_section(section))) + "\n"
        )
        for field in msgspec.structs.fields(_ALL_SECTIONS[section]):
            parts.append(f"\n### `{field.name}`\n\n{_wrap(texts[field.name])}\n\n")
            parts += [f"- {paragraph}\n" for paragraph in _describe_field(section, field)]
    return "".join(parts)


def _describe_field(section: str, field: FieldInfo) -> list[str]:
    """Return the values, the default and the environment variable of a key."""
    if field.default is None:
        default = f"not set. Example: `{_format_default(field)}`"
    else:
        default = f"`{_format_toml(field.default)}`{_format_size(field.default)}"
    return [
        f"Value: {describe_type(field.type)}",
        f"Default: {default}",
        f"Environment: `{env_var_name(section, field.name)}`",
    ]


def _describe_section(section: str) -> list[str]:
    """Return the paragraphs that introduce a section."""
    return [
        " ".join(paragraph.split())
        for paragraph in (_ALL_SECTIONS[section].__doc__ or "").split("\n\n")
    ]


def _format_comment(text: str) -> list[str]:
    """Return a text as TOML comments. Links become the names of their pages."""
    plain = _LINK.sub(lambda link: f"{link[1]} ({normpath(f'docs/reference/{link[2]}')})", text)
    return [f"# {line}" for line in textwrap.wrap(plain, 96, break_on_hyphens=False)]


def _wrap(text: str) -> str:
    """Wrap a paragraph, but never inside a link or code."""
    held = re.sub(r"`[^`]*`|\[[^\]]+\]\([^)]+\)", lambda found: found[0].replace(" ", "\0"), text)
    lines = textwrap.wrap(held, 105, break_long_words=False, break_on_hyphens=False)
    return "\n".join(lines).replace("\0", " ")


def _format_default(field: FieldInfo) -> str:
    """Return the default as TOML, or an example if there is none."""
    return _format_toml(
        field.default if field.default is not None else get_meta(field.type, "examples")[0]
    )


def _format_size(value: object) -> str:
    """Return a large number of bytes in a readable unit."""
    if isinstance(value, int):
        for unit, name in reversed(_UNITS.items()):
            if value >= 1 << 20 and value % unit == 0:
                return f" ({value // unit} {name})"
    return ""


def _format_toml(value: object) -> str:
    match value:
        case tuple():
            return "[" + ", ".join(map(_format_toml, cast(tuple[object, ...], value))) + "]"
        case dict():
            items = cast(dict[str, object], value).items()
            return "{ " + ", ".join(f"{key} = {_format_toml(item)}" for key, item in items) + " }"
        case bool():
            return str(value).lower()
        case int() | float():
            return f"{value:_}" if isinstance(value, int) else str(value)
        case _:
            return '"' + str(value) + '"'
