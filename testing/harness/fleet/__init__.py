"""System tests for networks, replicas, agents, keys, the CLI and the console.

To add a test, subclass `FleetCase` in a `test_*.py` file. Run it with `scripts/test-python -k NAME`.
"""
