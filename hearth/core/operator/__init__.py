"""Models and ports for operators: alerts, the operator log, exports and statistics."""
