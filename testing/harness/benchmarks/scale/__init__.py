"""Load tests for large installations: mass outages, bulk changes, failover and migration."""
