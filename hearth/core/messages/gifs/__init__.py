"""Models and interfaces for the GIF picker."""
