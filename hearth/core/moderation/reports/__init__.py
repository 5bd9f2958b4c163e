"""Models and visibility rules for reports and ban appeals."""
