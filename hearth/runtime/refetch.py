"""The retry policy of a POST whose new object has a GET operation."""

import re

from msgspec import Struct

from hearth.core.idempotency import Creation
from hearth.core.operations import Handler, operation_of
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.scopes import Scope


def refetch(row_type: type[Struct], getter: Handler[object]) -> Creation:
    """Return a policy that answers a retry by calling `getter`.

    The new ID fills the parameter that the getter's path has and the POST's lacks, if there is one.
    """

    async def read(scope: Scope, id: str, body: object) -> object:
        operation = operation_of(getter)
        params = dict(scope.params)
        for name in re.findall(r"{(\w+)}", operation.path):
            params.setdefault(name, int(id))
        query = None if operation.query is None else operation.query()
        result = await dispatch_operation(
            scope.runtime, operation, scope.caller, params, query=query
        )
        return result.value

    return Creation(row_type, read)
