"""Tests and benchmarks that run the real programs. The package shares no code with the product.

| folder | does |
|---|---|
| timeline/ | plays drawn outages and edits, and compares all reports with what the targets saw |
| fleet/ | changes networks, replicas, agents and keys, and uses the command line and the console |
| features/ | follows one feature with real services: on-call, tokens, secrets and discovery |
| servers/ | compares checks with the own clients of real servers |
| clients/ | tests API clients that are generated from the OpenAPI document |
| benchmarks/ | measures time, memory and accuracy against goals |

The files beside this one are shared. Start with installation.py.
"""
