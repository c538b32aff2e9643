"""Small applications of real frameworks. They run in the campaign's own Python environment.

The linter's environment lacks these frameworks, so each file turns off the checks of mypy that need their types.
`RELEASE=2` adds an operation, removes one, renames an id and changes a schema.
"""
