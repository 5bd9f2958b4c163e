"""`hearth move`, `files copy` and `messages copy`: transfers between storage backends."""
