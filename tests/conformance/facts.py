"""Compares JSON with Discord's OpenAPI document, whose facts are in facts.json."""

import json
from pathlib import Path
from typing import Any

from hearth.core.serialization import parse_timestamp

FACTS: dict[str, dict[str, Any]] = json.loads(
    (Path(__file__).parent / "facts.json").read_text(encoding="utf-8")
)

# Keys that are in Discord's documentation or gateway, but not in its OpenAPI document.
EXTRA_FIELDS = {
    "ApplicationCommandInteractionMetadataResponse": {"name", "command_type"},
    "UserResponse": {"member"},
    "UserPIIResponse": {"bio", "pronouns", "token"},
    "MessageResponse": {"guild_id", "member", "roll"},
    "GuildIncomingWebhookResponse": {"last_used_at"},  # Hearth's own
    "GuildIncidentsDataResponse": {"raid_detected_at"},
    "GuildResponse": {"issue_url"},  # Hearth's own
    "GuildWithCountsResponse": {"issue_url"},
    "GuildMemberResponse": {"holds"},  # Hearth's own
    "GuildTemplateChannelResponse": {"exact_type", "link_previews"},  # Hearth's own
    "PollResultsResponse": {"voter_count"},  # Hearth's own
    **{
        f"{kind}ScheduledEventResponse": {"declined_count", "occurrence_rsvp"}  # Hearth's own
        for kind in ("External", "Stage", "Voice")
    },
    "ThreadSearchResponse": {"users"},  # Hearth's own
    "ThreadResponse": {"last_reply", "replied", "solved", "answer_id"},  # Hearth's own
    "ChannelFollowerWebhookResponse": {"last_used_at"},
    "PrivateApplicationResponse": {"summary"},
    "IntegrationApplicationResponse": {"summary"},
}

# Values that are in the documentation, but not in the OpenAPI document: media channels, forwards.
EXTRA_VALUES: dict[tuple[str, str], list[Any]] = {
    ("GuildChannelResponse", "type"): [16],
    ("MessageReferenceResponse", "type"): [1],
}

# Features that Discord sends, and that its OpenAPI document lacks.
EXTRA_FEATURES = ("GUILD_ONBOARDING", "GUILD_SERVER_GUIDE", "MEMBER_VERIFICATION_MANUAL_APPROVAL")

JSON_TYPES = {bool: "boolean", int: "integer", str: "string", float: "number"}


def response_errors(operation: str, body: Any) -> list[str]:
    """Return the differences of a reply from Discord's. Operations of Hearth's own have none."""
    facts = FACTS["operations"].get(operation, {})
    if "reply" not in facts:
        return []
    return schema_errors(facts["reply"], body, operation)


def schema_errors(types: str, value: Any, path: str) -> list[str]:
    """Return why the JSON `value` does not have one of the `types`, written as in facts.json."""
    names = split_union(types)
    if value is None:
        return [] if {"null", "any"} & {*names} else [f"{path}: null, not {types}"]
    if "any" in names:
        return []
    if isinstance(value, list):
        inner = next((name[1:-1] for name in names if name.startswith("[")), None)
        if inner is None:
            return [f"{path}: a list, not {types}"]
        return [
            fault
            for i, item in enumerate(value)
            for fault in schema_errors(inner, item, f"{path}.{i}")
        ]
    if isinstance(value, dict):
        # If there are several schemas, compare with the most similar one.
        tried = [object_errors(name, value, path) for name in names if name in FACTS["schemas"]]
        if tried:
            return min(tried, key=len)
        inner = next((name[1:-1] for name in names if name.startswith("{")), None)
        if inner is not None:
            return [
                fault
                for key, item in value.items()
                for fault in schema_errors(inner, item, f"{path}.{key}")
            ]
        return [] if "object" in names else [f"{path}: an object, not {types}"]
    kind = JSON_TYPES[type(value)]
    fits = kind in names or (kind == "integer" and "number" in names)
    return [] if fits else [f"{path}: {kind}, not {types}"]


def object_errors(schema: str, value: dict[str, Any], path: str) -> list[str]:
    """Return the missing, unknown and invalid keys of an object."""
    facts = FACTS["schemas"][schema]
    types = facts["required"] | facts["optional"]
    found = [f"{path}.{name}: missing" for name in facts["required"] if name not in value]
    for name, item in value.items():
        if name in types:
            found += schema_errors(types[name], item, f"{path}.{name}")
            limits = facts.get("limits", {}).get(name, {})
            if item not in EXTRA_VALUES.get((schema, name), []):
                found += value_errors(limits, item, f"{path}.{name}")
        elif name not in EXTRA_FIELDS.get(schema, ()):
            found.append(f"{path}.{name}: not in {schema}")
    return found


def value_errors(limits: dict[str, Any], value: Any, path: str) -> list[str]:
    """Return why a value is none of the valid values, no ID or no time."""
    if isinstance(value, list):
        items = limits.get("items", {})
        return [
            fault
            for i, item in enumerate(value)
            for fault in value_errors(items, item, f"{path}.{i}")
        ]
    if isinstance(value, str):
        if limits.get("format") == "snowflake" and not value.isdecimal():
            return [f"{path}: {value!r} is no id"]
        if limits.get("format") == "date-time" and parse_timestamp(value) is None:
            return [f"{path}: {value!r} is no time"]
    known = value is None or "enum" not in limits or value in limits["enum"]
    known = known or (".features." in path and value in EXTRA_FEATURES)
    return [] if known else [f"{path}: {value!r} is none of {limits['enum']}"]


def split_union(types: str) -> list[str]:
    """Split `a|[b|c]|null` at the bars outside of brackets."""
    parts, depth = [""], 0
    for character in types:
        depth += {"[": 1, "{": 1, "]": -1, "}": -1}.get(character, 0)
        if character == "|" and not depth:
            parts.append("")
        else:
            parts[-1] += character
    return parts
