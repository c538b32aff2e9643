"""Tests and benchmarks that run the real binaries. This package shares no code with the product.

| Directory | Purpose |
|---|---|
| timeline/ | Generates random outages and edits, and compares reports with what the targets saw |
| fleet/ | Tests networks, replicas, agents, keys, the CLI and the console |
| features/ | Tests on-call, tokens, secrets and discovery against real services |
| servers/ | Compares checks with the official clients of real servers |
| agreement/ | Compares checks with curl and Chromium |
| clients/ | Tests API clients that are generated from the OpenAPI document |
| contracts/ | Tests importing monitors from real API frameworks and Postman collections |
| hosts/ | Follows the installation guides on fresh Debian hosts |
| benchmarks/ | Measures speed, memory usage and accuracy |

The top-level modules are shared: start with installation.py. `scripts/test-python` runs the tests.
"""
