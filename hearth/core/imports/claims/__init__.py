"""Models for imported authors and the claims on them."""
