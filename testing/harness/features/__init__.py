"""Contains end-to-end tests that each run one feature against a real installation and services."""
