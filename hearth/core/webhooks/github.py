"""Converts GitHub webhook payloads to embeds.

Most of the text is untrusted, so all of it goes in the embed, where it cannot mention anyone.
"""

import re
from collections.abc import Callable

from msgspec import Struct, field

from hearth.core.messages.embeds import MAX_TITLE_LENGTH, Embed, EmbedAuthor
from hearth.core.webhooks.github_markup import convert_body, convert_title
from hearth.core.webhooks.models import WebhookExecute
from hearth.core.webhooks.truncation import shorten, truncate_embeds, valid_url

MAX_SUBJECT_LENGTH = 72
"""Maximum displayed length of a commit subject."""

MAX_COMMITS = 5
"""Maximum number of commits listed per push."""

GREEN, RED, VIOLET, BLUE, GRAY = 0x2DA44E, 0xCF222E, 0x8250DF, 0x0969DA, 0x6E7781


class GithubUser(Struct, kw_only=True):
    """An account, or the author of a commit."""

    login: str | None = None
    username: str | None = None
    name: str | None = None
    html_url: str | None = None
    avatar_url: str | None = None


class GithubRepository(Struct, kw_only=True):
    """A repository."""

    full_name: str | None = None
    html_url: str | None = None


class GithubTopic(Struct, kw_only=True):
    """An issue, a pull request or a discussion. An issue with `pull_request` is a pull request."""

    number: int = 0
    title: str | None = None
    body: str | None = None
    html_url: str | None = None
    merged: bool | None = None
    pull_request: GithubRepository | None = None


class GithubComment(Struct, kw_only=True):
    """A comment, or a review with its `state`."""

    body: str | None = None
    html_url: str | None = None
    commit_id: str | None = None
    state: str | None = None


class GithubCommit(Struct, kw_only=True):
    """A push's commit."""

    id: str = ""
    message: str = ""
    url: str | None = None
    author: GithubUser | None = None


class GithubRelease(Struct, kw_only=True):
    """A release."""

    tag_name: str | None = None
    name: str | None = None
    body: str | None = None
    html_url: str | None = None


class GithubCheckSuite(Struct, kw_only=True):
    """All checks of one app for a commit."""

    conclusion: str | None = None
    head_branch: str | None = None
    head_sha: str | None = None
    app: GithubUser | None = None


class GithubCheckRun(Struct, kw_only=True):
    """One check."""

    name: str | None = None
    conclusion: str | None = None
    html_url: str | None = None
    check_suite: GithubCheckSuite = field(default_factory=GithubCheckSuite)


class GithubDelivery(Struct, kw_only=True):
    """Body of execute_github_compatible_webhook. The X-GitHub-Event header names its event."""

    action: str | None = None
    sender: GithubUser | None = None
    repository: GithubRepository | None = None
    forkee: GithubRepository | None = None
    member: GithubUser | None = None
    ref: str | None = None
    ref_type: str | None = None
    compare: str | None = None
    forced: bool | None = None
    commits: list[GithubCommit] | None = None
    head_commit: GithubCommit | None = None
    issue: GithubTopic | None = None
    pull_request: GithubTopic | None = None
    discussion: GithubTopic | None = None
    comment: GithubComment | str | None = None
    answer: GithubComment | None = None
    review: GithubComment | None = None
    release: GithubRelease | None = None
    check_run: GithubCheckRun | None = None
    check_suite: GithubCheckSuite | None = None


def from_github(event: str, payload: GithubDelivery) -> WebhookExecute | None:
    """Return the message for a delivery, or None if its event or action is not shown."""
    embed = EMBED_BUILDERS[event](payload) if event in EMBED_BUILDERS else None
    if embed is None:
        return None
    repository, sender = payload.repository or GithubRepository(), payload.sender or GithubUser()
    if repository.full_name:
        embed.title = f"[{repository.full_name}] {embed.title}"
    embed.title = convert_title(shorten(embed.title, MAX_TITLE_LENGTH))
    embed.url = embed.url or repository.html_url
    embed.author = EmbedAuthor(name=sender.login, url=sender.html_url, icon_url=sender.avatar_url)
    return WebhookExecute(embeds=truncate_embeds([embed]))


def _escape_markdown(text: str) -> str:
    return re.sub(r"[\\*_~`|\[\]<]", r"\\\g<0>", text)


def _push_embed(payload: GithubDelivery) -> Embed | None:
    commits, ref = payload.commits or [], payload.ref or ""
    # The create and delete events cover tags, and branches without new commits.
    if ref.startswith("refs/tags/") or not (commits or (payload.forced and payload.head_commit)):
        return None
    branch = ref.removeprefix("refs/heads/")
    title = f"{len(commits)} new commit{'s' * (len(commits) != 1)} on {branch}"
    if payload.forced:
        title = f"Force push to {branch}"
    listed = commits[:MAX_COMMITS] or ([payload.head_commit] if payload.head_commit else [])
    lines = [_format_commit(commit) for commit in listed]
    if len(commits) > MAX_COMMITS:
        lines.append(f"and {len(commits) - MAX_COMMITS} more")
    url = commits[0].url if len(commits) == 1 else payload.compare
    return Embed(
        title=title, url=url, description="\n".join(lines), color=RED if payload.forced else BLUE
    )


def _format_commit(commit: GithubCommit) -> str:
    short = f"`{commit.id[:7]}`"
    subject = _escape_markdown(
        shorten(commit.message.strip().partition("\n")[0], MAX_SUBJECT_LENGTH)
    )
    author = commit.author and (commit.author.username or commit.author.name)
    line = f"[{short}]({commit.url}) {subject}" if valid_url(commit.url) else f"{short} {subject}"
    return f"{line} ({_escape_markdown(shorten(author, MAX_SUBJECT_LENGTH))})" if author else line


def _ref_embed(payload: GithubDelivery, action: str) -> Embed:
    return Embed(
        title=f"{(payload.ref_type or 'branch').capitalize()} {action}: {payload.ref}", color=GRAY
    )


_ACTIONS = {
    "opened": ("opened", GREEN),
    "created": ("started", GREEN),
    "reopened": ("reopened", GREEN),
    "ready_for_review": ("ready for review", GREEN),
    "closed": ("closed", RED),
}
"""The label and color for each supported issue, pull request and discussion action."""


def _format_topic(topic: GithubTopic) -> str:
    return f"#{topic.number}: {topic.title or ''}"


def _topic_embed(payload: GithubDelivery, kind: str, topic: GithubTopic | None) -> Embed | None:
    if topic is None or payload.action not in _ACTIONS:
        return None
    action, color = _ACTIONS[payload.action]
    if payload.action == "closed" and topic.merged:
        action, color = "merged", VIOLET
    is_new = payload.action in ("opened", "created")
    return Embed(
        title=f"{kind} #{topic.number} {action}: {topic.title or ''}",
        url=topic.html_url,
        description=convert_body(topic.body, topic.html_url) if is_new else None,
        color=color,
    )


def _text_embed(title: str, comment: GithubComment, color: int = GRAY) -> Embed:
    text = convert_body(comment.body, comment.html_url)
    return Embed(title=title, url=comment.html_url, description=text, color=color)


def _comment_embed(payload: GithubDelivery, kind: str, topic: GithubTopic | None) -> Embed | None:
    if (
        payload.action != "created"
        or topic is None
        or not isinstance(payload.comment, GithubComment)
    ):
        return None
    kind = "pull request" if topic.pull_request else kind
    return _text_embed(f"Comment on {kind} {_format_topic(topic)}", payload.comment)


def _commit_comment_embed(payload: GithubDelivery) -> Embed | None:
    if payload.action != "created" or not isinstance(payload.comment, GithubComment):
        return None
    return _text_embed(
        f"Comment on commit {(payload.comment.commit_id or '')[:7]}", payload.comment
    )


def _review_embed(payload: GithubDelivery) -> Embed | None:
    review, topic = payload.review, payload.pull_request
    if payload.action != "submitted" or review is None or topic is None:
        return None
    match (review.state or "").lower():
        case "approved":
            return _text_embed(f"Approved pull request {_format_topic(topic)}", review, GREEN)
        case "changes_requested":
            return _text_embed(
                f"Changes requested in pull request {_format_topic(topic)}", review, RED
            )
        case _:
            # A review without a text only holds comments, and each of them has its own event.
            return (
                _text_embed(f"Review of pull request {_format_topic(topic)}", review)
                if review.body
                else None
            )


def _discussion_embed(payload: GithubDelivery) -> Embed | None:
    if payload.action == "answered" and payload.discussion and payload.answer:
        return _text_embed(
            f"Answer to discussion {_format_topic(payload.discussion)}", payload.answer, VIOLET
        )
    return _topic_embed(payload, "Discussion", payload.discussion)


def _release_embed(payload: GithubDelivery) -> Embed | None:
    release = payload.release
    if payload.action != "published" or release is None:
        return None
    title = f"Release published: {release.name or release.tag_name}"
    notes = convert_body(release.body, release.html_url)
    return Embed(title=title, url=release.html_url, description=notes, color=GREEN)


_CONCLUSIONS = {
    "success": ("passed", GREEN),
    "failure": ("failed", RED),
    "startup_failure": ("failed to start", RED),
    "timed_out": ("timed out", RED),
    "action_required": ("waiting for approval", RED),
    "cancelled": ("cancelled", GRAY),
}
"""The label and color for each check conclusion. Skipped and neutral checks are ignored."""


def _check_embed(
    name: str, conclusion: str | None, suite: GithubCheckSuite, url: str | None
) -> Embed | None:
    if conclusion not in _CONCLUSIONS:
        return None
    result, color = _CONCLUSIONS[conclusion]
    ref = suite.head_branch or (suite.head_sha or "")[:7]
    return Embed(title=f"{name} {result} on {ref}", url=url, color=color)


def _check_run_embed(payload: GithubDelivery) -> Embed | None:
    run = payload.check_run
    if payload.action != "completed" or run is None:
        return None
    return _check_embed(f"Check {run.name}", run.conclusion, run.check_suite, run.html_url)


def _check_suite_embed(payload: GithubDelivery) -> Embed | None:
    suite, repository_url = payload.check_suite, payload.repository and payload.repository.html_url
    if payload.action != "completed" or suite is None:
        return None
    name = f"Checks of {suite.app.name}" if suite.app and suite.app.name else "Checks"
    url = (
        f"{repository_url}/commit/{suite.head_sha}/checks"
        if repository_url and suite.head_sha
        else None
    )
    return _check_embed(name, suite.conclusion, suite, url)


def _fork_embed(payload: GithubDelivery) -> Embed | None:
    fork = payload.forkee
    return fork and Embed(title=f"Forked to {fork.full_name}", url=fork.html_url, color=GRAY)


def _member_embed(payload: GithubDelivery) -> Embed | None:
    if payload.action != "added" or payload.member is None:
        return None
    title = f"Collaborator added: {payload.member.login}"
    return Embed(title=title, url=payload.member.html_url, color=GRAY)


EMBED_BUILDERS: dict[str, Callable[[GithubDelivery], Embed | None]] = {
    "check_run": _check_run_embed,
    "check_suite": _check_suite_embed,
    "commit_comment": _commit_comment_embed,
    "create": lambda payload: _ref_embed(payload, "created"),
    "delete": lambda payload: _ref_embed(payload, "deleted"),
    "discussion": _discussion_embed,
    "discussion_comment": lambda payload: _comment_embed(payload, "discussion", payload.discussion),
    "fork": _fork_embed,
    "issue_comment": lambda payload: _comment_embed(payload, "issue", payload.issue),
    "issues": lambda payload: _topic_embed(payload, "Issue", payload.issue),
    "member": _member_embed,
    "public": lambda payload: Embed(title="The repository is public now", color=GREEN),
    "pull_request": lambda payload: _topic_embed(payload, "Pull request", payload.pull_request),
    "pull_request_review": _review_embed,
    "pull_request_review_comment": lambda payload: _comment_embed(
        payload, "pull request", payload.pull_request
    ),
    "push": _push_embed,
    "release": _release_embed,
    "watch": lambda payload: Embed(title="New star", color=GRAY),
}
"""The embed builder for each supported event."""
