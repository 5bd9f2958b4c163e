"""Highlights code for pages without scripts.

Anyone can request those pages, so this is one linear scan per block instead of a full grammar. An
unterminated string or comment ends with its line or block, so no pattern has to backtrack.
"""

import re
from functools import cache
from itertools import islice
from typing import NamedTuple

from hearth.core.text.markup import Markup, fill, join

MAX_TOKENS = 1000
"""The rest of a block stays plain, which bounds its HTML."""


class _Syntax(NamedTuple):
    """The patterns that a family of languages shares, and their keywords."""

    comment: str
    keywords: str = ""
    string: str = r"""\"(?:\\.|[^"\\\n])*+"?|(?<!\w)[bfr]{0,2}'(?:\\.|[^'\\\n])*+'?"""
    type: str = r"\b[A-Z][a-z]\w*+"
    ignores_case: bool = False


_BLOCK = r"/\*(?s:.*?)(?:\*/|\Z)"
_SLASHES, _HASH = rf"//.*|{_BLOCK}", r"(?<!\S)#.*"
_QUOTED = _Syntax("").string
_LONG = rf'"""(?s:.*?)(?:"""|\Z)|`[^`]*+`?|{_QUOTED}'
_CHARACTERS = r"""\"(?:\\.|[^"\\\n])*+"?|`[^`]*+`?|'\\?.'"""
"""For languages in which a lone apostrophe starts no string, as in Rust's lifetimes."""
_KEY = r"""(?<![\w.-])[\w.-]++(?=:\s| ?=)|"[\w .-]*+"(?=:)"""
_NOTHING = "(?!)"

_FLOW = "if else for while do break continue return case true false in"
_OBJECTS = f"""{_FLOW} switch default try catch finally throw new class interface enum extends
    implements import public private protected static const var void null this super async await"""

_FAMILIES = {
    "javascript js mjs cjs node typescript ts mts jsx tsx php": _Syntax(
        _SLASHES,
        f"{_OBJECTS} let function export from of as typeof instanceof undefined yield foreach echo",
        _LONG,
    ),
    "c h cpp c++ cc hpp cxx arduino ino objectivec objc glsl java groovy kotlin kt kts scala dart"
    " csharp cs c#": _Syntax(
        _SLASHES,
        f"""{_OBJECTS} int long char float double bool boolean unsigned auto struct typedef sizeof
        include define namespace using template package final override fun val def foreach""",
    ),
    "go golang rust rs zig swift": _Syntax(
        _SLASHES,
        f"""{_FLOW} fn func let var const mut pub use mod impl trait struct enum class type match
        switch loop package import defer go range interface guard try self nil async await as""",
        _CHARACTERS,
    ),
    "python py python3 gdscript gd": _Syntax(
        "#.*",
        f"""{_FLOW} def func var class import from as with try except finally raise elif and or not
        is lambda yield pass assert async await None True False""",
        _LONG,
    ),
    "ruby rb crystal perl pl r julia jl elixir ex exs": _Syntax(
        _HASH,
        f"""{_FLOW} def defmodule function sub my class module begin end rescue elsif elseif unless
        when then use using require nil self""",
    ),
    "lua luau haskell hs elm": _Syntax(
        "--.*",
        f"{_FLOW} local function end then elseif and or not nil let where of module import",
    ),
    "bash sh shell zsh fish console powershell ps1 pwsh batch bat cmd docker dockerfile makefile"
    " make cmake": _Syntax(
        _HASH,
        f"""{_FLOW} then elif fi done esac function export set echo cd sudo FROM RUN COPY ENV ARG
        CMD WORKDIR EXPOSE ENTRYPOINT""",
        type=r"\$\w++",
    ),
    "sql mysql postgres postgresql pgsql sqlite": _Syntax(
        f"--.*|{_BLOCK}",
        """select distinct from where and or not null is in like as join left inner on group order
        by having limit insert into values update set delete create alter drop table index primary
        key with union case when then else end asc desc true false""",
        type=_NOTHING,
        ignores_case=True,
    ),
    "json jsonc json5": _Syntax(_SLASHES, "true false null", type=_KEY),
    "yaml yml toml ini conf cfg env properties nginx": _Syntax(_HASH, "true false null", type=_KEY),
    "css scss less": _Syntax(_BLOCK, "important media import", type=_KEY),
    "markup html xml svg vue svelte": _Syntax(r"<!--(?s:.*?)(?:-->|\Z)", type=r"</?[\w:-]++|/?>"),
}
_SYNTAXES = {name: syntax for names, syntax in _FAMILIES.items() for name in names.split()}

_DIFF = re.compile(r"^(?:(?P<comment>@@.*)|(?P<added>\+.*)|(?P<removed>-.*))", re.MULTILINE)


@cache
def _compile(syntax: _Syntax) -> re.Pattern[str]:
    patterns = {
        "comment": syntax.comment,
        "keyword": rf"(?<![\w.-])(?:{'|'.join(syntax.keywords.split()) or _NOTHING})\b",
        "type": syntax.type,
        "string": syntax.string,
        "number": r"\b[0-9]\w*+(?:\.[0-9]\w*+)?",
        "call": r"\b\w++(?=\()",
    }
    source = "|".join(f"(?P<{kind}>{pattern})" for kind, pattern in patterns.items())
    return re.compile(source, re.IGNORECASE if syntax.ignores_case else re.NOFLAG)


def highlight(code: str, language: str) -> Markup:
    """Return code with the same kinds of tokens as in the web client."""
    if syntax := _SYNTAXES.get(language.lower()):
        pattern = _compile(syntax)
    elif language.lower() in ("diff", "patch"):
        pattern = _DIFF
    else:
        return join(code)
    parts, end = list[str](), 0
    for token in islice(pattern.finditer(code), MAX_TOKENS):
        before, end = code[end : token.start()], token.end()
        parts.append(fill('{}<span class="{}">{}</span>', before, token.lastgroup or "", token[0]))
    return join(*parts, code[end:])
