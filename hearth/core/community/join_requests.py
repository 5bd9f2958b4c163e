"""Request and response models for membership screening and join requests."""

from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.community.models import FieldType, FormField, JoinRequest
from hearth.core.guilds.invites import InviteGuildObject
from hearth.core.ids import created_ms
from hearth.core.serialization import Form, Snowflake, timestamp
from hearth.core.users.models import User, UserObject, user_json
from hearth.core.validation import FormProblem

FieldLabel = Annotated[str, Meta(min_length=1, max_length=300)]
FieldDescription = Annotated[str, Meta(max_length=300)]

MAX_ANSWER_LENGTHS = {"TEXT_INPUT": 150, "PARAGRAPH": 1000}
"""Maximum characters per answer, by the type of its field."""


class FieldForm(Struct, kw_only=True):
    """The rules or one question in a request."""

    field_type: FieldType
    label: FieldLabel
    description: FieldDescription | None = None
    required: bool | None = None
    placeholder: Annotated[str, Meta(max_length=150)] | None = None
    values: Annotated[list[FieldLabel], Meta(max_length=16)] | None = None
    choices: Annotated[list[FieldLabel], Meta(max_length=8)] | None = None

    def to_model(self) -> FormField:
        """Return the field without the parts that its type lacks."""
        kind = self.field_type
        return FormField(
            field_type=kind,
            label=self.label,
            description=self.description or "",
            required=kind == "TERMS" or self.required is not False,
            placeholder=self.placeholder or "",
            values=tuple(self.values or ()) if kind == "TERMS" else (),
            choices=tuple(self.choices or ()) if kind == "MULTIPLE_CHOICE" else (),
        )


class VerificationPatch(Form, kw_only=True):
    """Request body for update_member_verification."""

    enabled: bool | None = None
    description: FieldDescription | UnsetType | None = UNSET
    form_fields: Annotated[list[FieldForm], Meta(max_length=6)] | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error for an empty rule list, or for fewer than two choices."""
        for index, field in enumerate(self.form_fields or ()):
            if field.field_type == "TERMS" and not field.values:
                yield ("form_fields", index, "values"), "BASE_TYPE_REQUIRED", "Write a rule."
            if field.field_type == "MULTIPLE_CHOICE" and len(field.choices or ()) < 2:
                text = "Write at least two choices."
                yield ("form_fields", index, "choices"), "BASE_TYPE_MIN_LENGTH", text


class FieldObject(Struct, gc=False, kw_only=True):
    """The rules or one question in responses, with the answer in a join request."""

    field_type: str
    label: str
    description: str
    required: bool
    placeholder: str | UnsetType = UNSET
    values: tuple[str, ...] | UnsetType = UNSET
    choices: tuple[str, ...] | UnsetType = UNSET
    response: bool | int | str | UnsetType = UNSET


def field_object(field: FormField) -> FieldObject:
    """Return a field with the keys of its type."""
    return FieldObject(
        field_type=field.field_type,
        label=field.label,
        description=field.description,
        required=field.required,
        placeholder=field.placeholder if field.field_type in MAX_ANSWER_LENGTHS else UNSET,
        values=field.values or UNSET,
        choices=field.choices or UNSET,
        response=UNSET if field.response is None else field.response,
    )


class MemberVerificationObject(Struct, gc=False, kw_only=True):
    """A guild's form. `version` is the time of the last change of its fields."""

    enabled: bool
    version: str | None
    description: str | None
    form_fields: list[FieldObject]


class FieldAnswerForm(Struct, kw_only=True):
    """The answer to one field: true for rules, a string, or the index of a choice."""

    response: bool | int | Annotated[str, Meta(max_length=1000)] | None = None


class JoinRequestForm(Struct, kw_only=True):
    """Request body for submit_join_request: one answer per field of this form `version`."""

    version: Annotated[str, Meta(max_length=40)] | None = None
    form_fields: Annotated[list[FieldAnswerForm], Meta(max_length=6)]


class JoinRequestObject(Struct, gc=False, kw_only=True):
    """A join request. Moderators also get `actioned_by_user`, and applicants the `guild`."""

    id: str
    guild_id: str
    user_id: str
    user: UserObject
    created_at: str
    application_status: str
    form_responses: list[FieldObject]
    reviewed_at: str | None
    rejection_reason: str | None
    actioned_by_user: UserObject | None = None
    guild: InviteGuildObject | UnsetType = UNSET


def join_request_object(
    request: JoinRequest, user: User, reviewer: User | None = None
) -> JoinRequestObject:
    """Serialize a join request."""
    reviewed_ms = request.reviewed_at_ms
    return JoinRequestObject(
        id=str(request.id),
        guild_id=str(request.guild_id),
        user_id=str(request.user_id),
        user=user_json(user),
        created_at=timestamp(created_ms(request.id)),
        application_status=request.status,
        form_responses=[field_object(response) for response in request.responses],
        reviewed_at=None if reviewed_ms is None else timestamp(reviewed_ms),
        rejection_reason=request.rejection_reason,
        actioned_by_user=None if reviewer is None else user_json(reviewer),
    )


class JoinRequestsQuery(Struct, kw_only=True):
    """Query parameters for get_guild_join_requests."""

    status: Literal["STARTED", "SUBMITTED", "REJECTED", "APPROVED"] = "SUBMITTED"
    limit: Annotated[int, Meta(ge=1, le=100)] = 100
    before: Snowflake | None = None
    after: Snowflake | None = None


class JoinRequestsObject(Struct, gc=False, kw_only=True):
    """A page of join requests, and the number of all requests in their state."""

    total: int
    guild_join_requests: list[JoinRequestObject]


class JoinDecisionForm(Struct, kw_only=True):
    """Request body for action_guild_join_request."""

    action: Literal["APPROVED", "REJECTED"]
    rejection_reason: Annotated[str, Meta(max_length=160)] | None = None
