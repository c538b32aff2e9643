"""End-to-end tests that each exercise one feature with a real installation and real services."""
