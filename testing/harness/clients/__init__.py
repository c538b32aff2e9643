"""Tests for the API clients that are generated from the OpenAPI document.

Run the tests with `make campaign NAME=clients`. When you add a resource or a channel kind, add a
case to cases.py. When you add a monitor kind, add a case to monitors.py.
"""
