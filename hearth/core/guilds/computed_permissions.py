"""Request and response models for the computed permissions of a member or role."""

from msgspec import Struct


class ChannelPermissionsQuery(Struct, kw_only=True):
    """Query parameters for permissions in a channel.

    With `implicit`, permissions that are useless without VIEW_CHANNEL or CONNECT are left out.
    """

    implicit: bool = True


class PermissionsObject(Struct, gc=False, kw_only=True):
    """Computed permissions, as a decimal bit field."""

    permissions: str
