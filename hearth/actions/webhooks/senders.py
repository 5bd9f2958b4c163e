"""Posts for senders that speak Slack's or GitHub's form."""

from hearth.actions.webhooks.posting import PATH, RATE, post_message
from hearth.actions.webhooks.scopes import ByWebhook
from hearth.core.errors import invalid_form
from hearth.core.limits import Rate
from hearth.core.models.webhooks import WaitQuery
from hearth.core.operations import operation
from hearth.core.webhooks.github import GithubDelivery, from_github
from hearth.core.webhooks.slack import SlackMessage, from_slack

DELIVERY_BYTES = 5 << 20
"""Maximum size of a delivery from GitHub. A push lists the files of up to 2,048 commits."""


@operation("POST", f"{PATH}/slack", rate=RATE)
async def execute_slack_compatible_webhook(
    here: ByWebhook, body: SlackMessage, query: WaitQuery
) -> str:
    """Post a message in the form of Slack's incoming webhooks. The reply is the text "ok"."""
    await here.enter_thread(query)
    await post_message(here, from_slack(body))
    return "ok"


# GitHub sends bursts of events that are not shown, and never repeats a refused delivery.
@operation("POST", f"{PATH}/github", rate=Rate(100, per=10), body_bytes=DELIVERY_BYTES)
async def execute_github_compatible_webhook(
    here: ByWebhook, body: GithubDelivery, query: WaitQuery
) -> None:
    """Post what a delivery from GitHub reports. The header X-GitHub-Event names the event."""
    await here.enter_thread(query)
    event = str(here.params.get("event", ""))
    if not event:
        raise invalid_form((("X-GitHub-Event",), "BASE_TYPE_REQUIRED", "This header is required"))
    message = from_github(event, body)
    if message is not None:
        await post_message(here, message)
