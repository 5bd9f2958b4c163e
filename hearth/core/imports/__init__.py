"""Models and conversion rules for guild imports and exports."""
