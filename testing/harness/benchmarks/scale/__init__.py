"""Large installations: a storm of failures, bulk changes, and the move to PostgreSQL."""
