"""Deliveries in the form that GitHub documents for its webhooks, with the fields that matter."""

from typing import Any

Json = dict[str, Any]

REPOSITORY_URL = "https://forge.example/ann/kiln"
SHA = "6113728f27ae82c7b1a177c8d03f9e96e0adf246"

USER: Json = {
    "login": "ann",
    "id": 7,
    "type": "User",
    "site_admin": False,
    "html_url": "https://forge.example/ann",
    "avatar_url": "https://forge.example/ann.png?v=4",
}
REPOSITORY: Json = {
    "id": 8,
    "name": "kiln",
    "full_name": "ann/kiln",
    "html_url": REPOSITORY_URL,
    "owner": USER,
}


def commit(message: str = "Fire the kiln\n\nIt was cold.") -> Json:
    author = {"name": "Ann", "email": "ann@forge.example", "username": "ann"}
    return {
        "id": SHA,
        "message": message,
        "url": f"{REPOSITORY_URL}/commit/{SHA}",
        "author": author,
    }


def topic(kind: str, **more: Any) -> Json:
    return {"id": 9, "number": 12, "title": "Cracks", "body": "Too hot.", "user": USER,
            "labels": [], "html_url": f"{REPOSITORY_URL}/{kind}/12", **more}  # fmt: skip


def delivery(action: str | None = None, **more: Any) -> Json:
    return {"repository": REPOSITORY, "sender": USER, **more} | (
        {"action": action} if action else {}
    )


_COMMENT: Json = {"id": 10, "body": "Agreed.", "user": USER, "html_url": f"{REPOSITORY_URL}/c/10"}
_SUITE: Json = {
    "conclusion": "failure",
    "head_branch": "main",
    "head_sha": SHA,
    "app": {"name": "Builder"},
    "pull_requests": [],
}
_RUN: Json = {
    "name": "lint",
    "conclusion": "success",
    "html_url": f"{REPOSITORY_URL}/runs/1",
    "check_suite": _SUITE,
}
_RELEASE: Json = {
    "id": 11,
    "tag_name": "v1",
    "name": None,
    "body": None,
    "html_url": f"{REPOSITORY_URL}/v1",
}

SUPPORTED_EVENTS: dict[str, tuple[Json, str]] = {
    "check_run": (delivery("completed", check_run=_RUN), "Check lint passed on main"),
    "check_suite": (delivery("completed", check_suite=_SUITE), "Checks of Builder failed on main"),
    "commit_comment": (
        delivery("created", comment=_COMMENT | {"commit_id": SHA}),
        "Comment on commit 6113728",
    ),
    "create": (delivery(ref="v1", ref_type="tag"), "Tag created: v1"),
    "delete": (delivery(ref="old", ref_type="branch"), "Branch deleted: old"),
    "discussion": (
        delivery("created", discussion=topic("discussions")),
        "Discussion #12 started: Cracks",
    ),
    "discussion_comment": (
        delivery("created", discussion=topic("discussions"), comment=_COMMENT),
        "Comment on discussion #12: Cracks",
    ),
    "fork": (delivery(forkee=REPOSITORY | {"full_name": "bob/kiln"}), "Forked to bob/kiln"),
    "issue_comment": (
        delivery("created", issue=topic("issues"), comment=_COMMENT),
        "Comment on issue #12: Cracks",
    ),
    "issues": (delivery("opened", issue=topic("issues")), "Issue #12 opened: Cracks"),
    "member": (delivery("added", member=USER | {"login": "bob"}), "Collaborator added: bob"),
    "public": (delivery(), "The repository is public now"),
    "pull_request": (
        delivery("closed", number=12, pull_request=topic("pull", merged=True, body=None)),
        "Pull request #12 merged: Cracks",
    ),
    "pull_request_review": (
        delivery(
            "submitted",
            pull_request=topic("pull"),
            review=_COMMENT | {"state": "approved", "body": None},
        ),
        "Approved pull request #12: Cracks",
    ),
    "pull_request_review_comment": (
        delivery("created", pull_request=topic("pull"), comment=_COMMENT),
        "Comment on pull request #12: Cracks",
    ),
    "push": (
        delivery(
            ref="refs/heads/main",
            forced=False,
            compare=f"{REPOSITORY_URL}/compare/a...b",
            commits=[commit(), commit("Glaze")],
            head_commit=commit("Glaze"),
        ),
        "2 new commits on main",
    ),
    "release": (delivery("published", release=_RELEASE), "Release published: v1"),
    "watch": (delivery("started"), "New star"),
}
"""A delivery of each event that is shown, and the title of its embed after the repository."""
