"""Contains sample APIs for the import tests. They use real frameworks, from a separate virtualenv.

The linter's environment lacks those frameworks, so each file disables some mypy checks.

Set `RELEASE=2` to serve a second version of an API. That version adds one operation and removes
another. It also renames an operation ID and changes a schema.
"""
