"""Tests API clients that are generated from the OpenAPI document.

Run the tests with `make campaign NAME=clients`. A new resource or channel kind needs a case in
cases.py, and a new monitor kind needs one in monitors.py.
"""
