"""Storage drivers, which implement the ports in `hearth.core`."""
