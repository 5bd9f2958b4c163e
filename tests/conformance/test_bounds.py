"""Hearth accepts each value at a bound of Discord's API description, or the reason stands here."""

import re

import pytest

from hearth.actions.all import MODULES
from hearth.core.errors import ERRORS, ApiError
from hearth.core.messages.embeds import decode_embeds, embeds_json
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import decode, encode
from hearth.core.webhooks.models import WebhookExecute
from tests.conformance.bounds import at_bounds
from tests.conformance.facts import FACTS

assert MODULES

REFUSED = {
    "Discord's reference has a lower limit than its description": (
        r"PollMediaCreateRequest\.text 300 characters",
        r"ApplicationCommandOptionStringChoice\.value 6000 characters",
        r"\w*Modal\w+\.components \d+ items",
        r"\w+ScheduledEvent\w+\.name 0 characters",
        r"RecurrenceRule\.by_year_day 367 items",
    ),
    "the description writes these two numbers where a field declares no limit": (
        r"\S+\.(sticker_ids|access_tokens) 1521 items",
        r"\S+\.(emoji_name|nick) 152133 characters",
    ),
    "the value is valid only together with other fields": (
        r"\w+\.components 40 items",
        r"ButtonComponentForMessageRequest\.(custom_id|label) (absent|null|0 characters)",
        r"ButtonComponentForMessageRequest\.(sku_id string|url 512 characters)",
        r"\w+\.(min_values (10|25)|default_values 25 items)",
        r"RichEmbed\.description 0 characters",
        r"(TextInputComponentForModalRequest\.label|\w+\.recipient_id) (absent|null)",
        r"RecurrenceRule\.by_(month|month_day|n_weekday) (7|12|33) items",
        r"CreateGuildChannelRequest\.topic 4096 characters",
    ),
    "the request would mean nothing": (
        r"PollMedia\.text (absent|null)",
        r"action_guild_join_request\.body\.action absent",
    ),
    "the generated value is no URL, emoji or ID": (
        r"UnfurledMedia\w+\.url 0 characters",
        r"ComponentEmojiForRequest\.name 32 characters",
        r"\S+\.(role_ids|include_roles|tag)(\[\])? 0 characters",
        r"\w+\.query\.include_roles\[\] null",
    ),
    "Hearth has no activities, purchases or student hubs, and only endpoints get a ping": (
        r"\w+InteractionCallbackRequest\.type (1|12|13)",
        r"ApplicationCommand\w+Request\.type 4",
        r"\w+GuildChannel\w+\.type 14",
    ),
}


def is_refused_at(form, path, request):
    try:
        decode(form, encode(request))
    except ApiError as refused:
        errors = refused.body["errors"]
        for step in path:
            errors = errors.get(str(step), {})
        return "_errors" in errors
    return False


def test_values_at_discords_bounds_are_accepted():
    refused = set()
    for name in OPERATIONS.keys() & FACTS["operations"].keys():
        operation, facts = OPERATIONS[name], FACTS["operations"][name]
        query = facts["query"] and f"{name}.query"
        for form, types in (operation.body, facts.get("form")), (operation.query, query):
            if form and types:
                cases = at_bounds(types, {}, set(), name)
                refused |= {label for label, *case in cases if is_refused_at(form, *case)}
    known = [pattern for patterns in REFUSED.values() for pattern in patterns]
    assert {label for label in refused if not re.fullmatch("|".join(known), label)} == set()
    assert [p for p in known if not any(re.fullmatch(p, label) for label in refused)] == []


def test_an_untidy_alert_keeps_all_its_parts():
    fields = [{"name": "Error", "value": ""}, {"name": " ", "value": 0.5}]
    embed = {"title": 503, "timestamp": "", "url": "", "color": "255", "fields": fields}
    sent = {"content": 7, "embeds": [embed], "allowed_mentions": {"users": [None, "1"]}}
    message = decode(WebhookExecute, encode(sent | {"username": "", "avatar_url": ""}))
    [stored] = decode_embeds(embeds_json(message.embeds))
    assert (message.content, stored.title, message.allowed_mentions.users) == ("7", "503", [1])
    assert [(field.name, field.value) for field in stored.fields] == [("Error", ""), ("", "0.5")]


@pytest.mark.parametrize("embeds", [1, 10])
def test_every_field_can_be_a_number(embeds):
    sent = {"embeds": [{"fields": [{"name": 1, "value": 2, "inline": True}] * 25}] * embeds}
    assert decode(WebhookExecute, encode(sent)).embeds[-1].fields[-1].value == "2"


def test_only_the_callers_own_credentials_cause_401():
    assert {name for name, error in ERRORS.items() if error.status == 401} == {
        "UNAUTHORIZED",
        "INVALID_TOKEN",
        "INVALID_CLIENT",
        "INVALID_WEBHOOK_TOKEN",
    }
