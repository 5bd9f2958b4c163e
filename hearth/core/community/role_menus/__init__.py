"""Role menus, and the role for new members."""
