"""Contains sample APIs for the import tests. They use real frameworks, from a separate virtualenv.

The frameworks aren't installed for linting, so each file disables the mypy checks that need them.
`RELEASE=2` adds an operation, removes another, renames an operation ID and changes a schema.
"""
