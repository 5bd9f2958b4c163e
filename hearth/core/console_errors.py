"""The errors of the operator's console. `errors.py` explains the form."""

from hearth.core.refused import Error

NOT_AN_OPERATOR = Error(
    990001,
    403,
    "Only operators of this server can use the console",
    "Ask an operator to add you, or run `hearth admin operator add` on the server.",
)
CONSOLE_OFF = Error(
    990002,
    403,
    "The console is turned off on this server",
    "Use `hearth admin`, or set `enabled` in the section `[console]` and restart the server.",
)
PROOF_NEEDED = Error(
    990003,
    403,
    "This change needs a recent proof of who you are",
    "Get a proof from `POST /console/proof`, and send it in the header `X-Hearth-Proof`.",
)
NOT_IN_CONSOLE = Error(
    990004,
    403,
    "The console does not offer this",
    "Use `hearth admin` on the server. The console shows no tokens and no private messages.",
)
LAST_OPERATOR = Error(
    990005,
    400,
    "The server would have no operator left",
    "Make another person an operator first.",
)
