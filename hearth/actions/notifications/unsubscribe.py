"""One-click unsubscribe links for digest emails (RFC 8058)."""

from hearth.actions.notifications.preferences import update_notification_preferences
from hearth.core.encryption import unseal_ticket
from hearth.core.errors import INVALID_LINK, ApiError
from hearth.core.notifications.models import PreferencesPatch
from hearth.core.operations import Principal
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime


def unsubscribe_url(runtime: Runtime, user_id: int) -> str:
    """Return a user's unsubscribe URL. It grants no other access."""
    code = runtime.seal_ticket("unsubscribe", str(user_id).encode())
    return f"{runtime.settings.origin}/unsubscribe/{code}"


def parse_unsubscribe_code(runtime: Runtime, code: str) -> int:
    """Return the user ID for an unsubscribe code. Raises 50020 if it is invalid."""
    plain = unseal_ticket(runtime.settings.key, "unsubscribe", code)
    if plain is None:
        raise ApiError(INVALID_LINK)
    return int(plain)


async def unsubscribe(runtime: Runtime, code: str) -> None:
    """Turn off digests for the code's user. Raises 50020 if the code is invalid."""
    caller = Principal(kind="user", user_id=parse_unsubscribe_code(runtime, code))
    await dispatch(
        runtime, update_notification_preferences, caller, {}, PreferencesPatch(mail="never")
    )
