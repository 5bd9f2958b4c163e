"""Buttons, select menus, layouts and modals (Discord reference, "Components")."""
