"""End-to-end tests. Each one exercises a single feature with a real installation."""
