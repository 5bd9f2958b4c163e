"""Classifies a mail server's rejection of a recipient or a message (RFC 5321, RFC 3463).

Providers report problems of the sending account at these steps too. Some send no enhanced status
code, or one that also has another meaning, so the text of a reply counts as well.
"""

import re
from typing import NamedTuple

from hearth.core.retry import FailureKind


class SmtpRejection(NamedTuple):
    """The meaning of a reply, and what the operator can do about it."""

    kind: FailureKind
    remedy: str = "Check the log of the mail server, or ask your provider."


DEFERRED = SmtpRejection(FailureKind.TEMPORARY)
REJECTED = SmtpRejection(FailureKind.ITEM)
QUOTA = SmtpRejection(
    FailureKind.OPERATOR, "Raise the sending limit at your provider, or wait until it resets."
)
LOGIN = SmtpRejection(
    FailureKind.OPERATOR,
    "Check mail.user, mail.password and mail.tls, and that the mail server relays for this"
    " machine.",
)
SENDER = SmtpRejection(
    FailureKind.OPERATOR,
    "Set mail.sender to an address that your provider has verified. Check its domain's SPF and"
    " DKIM records, and that the account is not blocked.",
)
POLICY = SmtpRejection(FailureKind.OPERATOR)

_ANY_CLASS = (
    (DEFERRED, r"^5\.2\.12[12]\b|receiving mail (at a rate|too quickly)"),  # One mailbox's limit.
    (
        QUOTA,
        r"^5\.4\.5\b|^5\.1\.90\b|^5\.7\.23[236]\b|submissionquota|credits exceeded"
        r"|(daily|hourly|monthly|sending|sender|send) (\w+ ){0,2}(limit|quota)|per (hour|day)",
    ),
    (
        LOGIN,
        r"relay(ing)? (access )?(denied|prohibited|not (permitted|allowed))|rcpthosts"
        r"|(unable|not permitted|not allowed) to relay",
    ),
)
"""Amazon SES reports its daily quota with 454, and Postfix a rejection to relay."""

_PERMANENT = (
    (
        LOGIN,
        r"^5\.7\.(8|9|57|64|139)\b|auth(entication)? (is )?required|not authenticated|starttls"
        r"|(smtp|requires) authentication|must authenticate",
    ),
    (
        SENDER,
        r"^5\.1\.[78]\b|^5\.7\.(2[0-7]|60|515)\b|sendasdenied|not verified|unverified"
        r"|sender (address|identity|verify|rejected)|from address|relaying disallowed|helo command",
    ),
    (REJECTED, r"^5\.[12]\.1\b"),  # A suspended account is the recipient's here.
    (
        POLICY,
        r"^5\.7\.(50[1-3]|70[058])\b|outboundspam|client host|spamhaus|spamcop|\b(dnsbl|rbl)\b"
        r"|account (\w+ ){0,2}(suspended|paused)|sending suspended|unusual sending activity",
    ),
    (DEFERRED, r"try again later|rate limit"),
    (
        REJECTED,
        r"^5\.[126]\.\d|^5\.3\.4\b|^5\.4\.[146]\b|user unknown|(no such|unknown) (user|recipient)"
        r"|too (large|big)|spam|virus|illegal address|suppress",
    ),
    (POLICY, r"^5\.[37]\.\d"),
)
"""The first row that matches decides."""

_ECHOED = re.compile(r"\S*(@|://)\S*")
"""Addresses and links. A member's address must not decide what a reply means."""


def classify_smtp_reply(code: int, text: str, *, at_recipient: bool) -> SmtpRejection:
    """Return the meaning of a reply to RCPT, or otherwise to DATA."""
    text = " ".join(_ECHOED.sub("", text[:2000]).lower().split())
    for rejection, pattern in _ANY_CLASS + (_PERMANENT if code >= 500 else ()):
        if re.search(pattern, text):
            return rejection
    if code < 500:
        return DEFERRED
    if code in (530, 534, 535, 538):
        return LOGIN
    return REJECTED if at_recipient or code == 552 else POLICY
