"""The GIF picker's operations and its download proxy."""
