"""Reads the deliveries of GitHub's webhooks, and says in one embed what has happened.

Strangers write most of these texts, so all of them go into the embed, which mentions nobody.
"""

import re
from collections.abc import Callable

from msgspec import Struct, field

from hearth.core.models.embeds import Embed, EmbedAuthor
from hearth.core.models.webhooks import WebhookExecute
from hearth.core.webhooks.fitting import address, cut, fitted

MAX_BODY = 500
"""Maximum characters that are shown of a description or comment."""

MAX_READ = 65_536
"""Maximum characters that are read of such a text. GitHub has the same limit."""

MAX_SUBJECT = 72
"""Maximum characters that are shown of the first line of a commit."""

MAX_COMMITS = 5
"""Maximum commits that are listed of a push."""

GREEN, RED, VIOLET, BLUE, GREY = 0x2DA44E, 0xCF222E, 0x8250DF, 0x0969DA, 0x6E7781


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
    """A commit of a push."""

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
    """Body of execute_github_compatible_webhook. The header X-GitHub-Event names its event."""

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


def from_github(event: str, sent: GithubDelivery) -> WebhookExecute | None:
    """Return the message for a delivery, or None if its event or action is not shown."""
    embed = EVENTS[event](sent) if event in EVENTS else None
    if embed is None:
        return None
    repository, sender = sent.repository or GithubRepository(), sent.sender or GithubUser()
    if repository.full_name:
        embed.title = f"[{repository.full_name}] {embed.title}"
    embed.url = embed.url or repository.html_url
    embed.author = EmbedAuthor(name=sender.login, url=sender.html_url, icon_url=sender.avatar_url)
    return WebhookExecute(embeds=fitted([embed]))


def _body(text: str | None) -> str:
    """Return the beginning of a text, without the hidden notes of templates."""
    return cut(
        re.sub(r"(?s)<!--.*?(?:-->|$)", "", (text or "")[:MAX_READ]).replace("\r\n", "\n"), MAX_BODY
    )


def _literal(text: str) -> str:
    """Return a text that Markdown shows as it is."""
    return re.sub(r"[\\*_~`|\[\]<]", r"\\\g<0>", text)


def _push(sent: GithubDelivery) -> Embed | None:
    commits, ref = sent.commits or [], sent.ref or ""
    # The events create and delete tell of tags, and of branches without new commits.
    if ref.startswith("refs/tags/") or not (commits or (sent.forced and sent.head_commit)):
        return None
    branch = ref.removeprefix("refs/heads/")
    title = f"{len(commits)} new commit{'s' * (len(commits) != 1)} on {branch}"
    if sent.forced:
        title = f"Force push to {branch}"
    listed = commits[:MAX_COMMITS] or ([sent.head_commit] if sent.head_commit else [])
    lines = [_commit(each) for each in listed]
    if len(commits) > MAX_COMMITS:
        lines.append(f"and {len(commits) - MAX_COMMITS} more")
    url = commits[0].url if len(commits) == 1 else sent.compare
    return Embed(
        title=title, url=url, description="\n".join(lines), color=RED if sent.forced else BLUE
    )


def _commit(commit: GithubCommit) -> str:
    short = f"`{commit.id[:7]}`"
    subject = _literal(cut(commit.message.strip().partition("\n")[0], MAX_SUBJECT))
    author = commit.author and (commit.author.username or commit.author.name)
    line = f"[{short}]({commit.url}) {subject}" if address(commit.url) else f"{short} {subject}"
    return f"{line} ({_literal(cut(author, MAX_SUBJECT))})" if author else line


def _ref(sent: GithubDelivery, deed: str) -> Embed:
    return Embed(title=f"{(sent.ref_type or 'branch').capitalize()} {deed}: {sent.ref}", color=GREY)


_DEEDS = {
    "opened": ("opened", GREEN),
    "created": ("started", GREEN),
    "reopened": ("reopened", GREEN),
    "ready_for_review": ("ready for review", GREEN),
    "closed": ("closed", RED),
}
"""The actions of issues, pull requests and discussions that are shown, with word and colour."""


def _named(topic: GithubTopic) -> str:
    return f"#{topic.number}: {topic.title or ''}"


def _topic(sent: GithubDelivery, kind: str, topic: GithubTopic | None) -> Embed | None:
    if topic is None or sent.action not in _DEEDS:
        return None
    deed, color = _DEEDS[sent.action]
    if sent.action == "closed" and topic.merged:
        deed, color = "merged", VIOLET
    return Embed(
        title=f"{kind} #{topic.number} {deed}: {topic.title or ''}",
        url=topic.html_url,
        description=_body(topic.body) if sent.action in ("opened", "created") else None,
        color=color,
    )


def _said(title: str, comment: GithubComment, color: int = GREY) -> Embed:
    return Embed(title=title, url=comment.html_url, description=_body(comment.body), color=color)


def _comment(sent: GithubDelivery, kind: str, topic: GithubTopic | None) -> Embed | None:
    if sent.action != "created" or topic is None or not isinstance(sent.comment, GithubComment):
        return None
    kind = "pull request" if topic.pull_request else kind
    return _said(f"Comment on {kind} {_named(topic)}", sent.comment)


def _commit_comment(sent: GithubDelivery) -> Embed | None:
    if sent.action != "created" or not isinstance(sent.comment, GithubComment):
        return None
    return _said(f"Comment on commit {(sent.comment.commit_id or '')[:7]}", sent.comment)


def _review(sent: GithubDelivery) -> Embed | None:
    review, topic = sent.review, sent.pull_request
    if sent.action != "submitted" or review is None or topic is None:
        return None
    match (review.state or "").lower():
        case "approved":
            return _said(f"Approved pull request {_named(topic)}", review, GREEN)
        case "changes_requested":
            return _said(f"Changes requested in pull request {_named(topic)}", review, RED)
        case _:
            # A review without a text only holds comments, and each of them has its own event.
            return _said(f"Review of pull request {_named(topic)}", review) if review.body else None


def _discussion(sent: GithubDelivery) -> Embed | None:
    if sent.action == "answered" and sent.discussion and sent.answer:
        return _said(f"Answer to discussion {_named(sent.discussion)}", sent.answer, VIOLET)
    return _topic(sent, "Discussion", sent.discussion)


def _release(sent: GithubDelivery) -> Embed | None:
    release = sent.release
    if sent.action != "published" or release is None:
        return None
    title = f"Release published: {release.name or release.tag_name}"
    return Embed(title=title, url=release.html_url, description=_body(release.body), color=GREEN)


_RESULTS = {
    "success": ("passed", GREEN),
    "failure": ("failed", RED),
    "startup_failure": ("failed to start", RED),
    "timed_out": ("timed out", RED),
    "action_required": ("waiting for approval", RED),
    "cancelled": ("cancelled", GREY),
}
"""The conclusions of checks that are shown. Skipped and neutral checks tell nothing."""


def _check(
    name: str, conclusion: str | None, suite: GithubCheckSuite, url: str | None
) -> Embed | None:
    if conclusion not in _RESULTS:
        return None
    result, color = _RESULTS[conclusion]
    where = suite.head_branch or (suite.head_sha or "")[:7]
    return Embed(title=f"{name} {result} on {where}", url=url, color=color)


def _check_run(sent: GithubDelivery) -> Embed | None:
    run = sent.check_run
    if sent.action != "completed" or run is None:
        return None
    return _check(f"Check {run.name}", run.conclusion, run.check_suite, run.html_url)


def _check_suite(sent: GithubDelivery) -> Embed | None:
    suite, home = sent.check_suite, sent.repository and sent.repository.html_url
    if sent.action != "completed" or suite is None:
        return None
    name = f"Checks of {suite.app.name}" if suite.app and suite.app.name else "Checks"
    url = f"{home}/commit/{suite.head_sha}/checks" if home and suite.head_sha else None
    return _check(name, suite.conclusion, suite, url)


def _fork(sent: GithubDelivery) -> Embed | None:
    fork = sent.forkee
    return fork and Embed(title=f"Forked to {fork.full_name}", url=fork.html_url, color=GREY)


def _member(sent: GithubDelivery) -> Embed | None:
    if sent.action != "added" or sent.member is None:
        return None
    title = f"Collaborator added: {sent.member.login}"
    return Embed(title=title, url=sent.member.html_url, color=GREY)


EVENTS: dict[str, Callable[[GithubDelivery], Embed | None]] = {
    "check_run": _check_run,
    "check_suite": _check_suite,
    "commit_comment": _commit_comment,
    "create": lambda sent: _ref(sent, "created"),
    "delete": lambda sent: _ref(sent, "deleted"),
    "discussion": _discussion,
    "discussion_comment": lambda sent: _comment(sent, "discussion", sent.discussion),
    "fork": _fork,
    "issue_comment": lambda sent: _comment(sent, "issue", sent.issue),
    "issues": lambda sent: _topic(sent, "Issue", sent.issue),
    "member": _member,
    "public": lambda sent: Embed(title="The repository is public now", color=GREEN),
    "pull_request": lambda sent: _topic(sent, "Pull request", sent.pull_request),
    "pull_request_review": _review,
    "pull_request_review_comment": lambda sent: _comment(sent, "pull request", sent.pull_request),
    "push": _push,
    "release": _release,
    "watch": lambda sent: Embed(title="New star", color=GREY),
}
"""The embed for each event that is shown."""
