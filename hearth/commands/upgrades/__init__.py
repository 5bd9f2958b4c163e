"""`hearth upgrade` and `hearth rollback`."""
