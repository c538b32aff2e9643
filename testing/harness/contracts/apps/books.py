"""Serves a sample GraphQL API with the Strawberry library, for testing GraphQL monitors."""
# mypy: disable-error-code="import-not-found, untyped-decorator"

import strawberry
from strawberry.asgi import GraphQL


@strawberry.type
class Book:
    @strawberry.field
    def title(self) -> str:
        return "Middlemarch"

    @strawberry.field
    def price(self) -> float | None:
        raise ConnectionError("the price service is down")


@strawberry.type
class Query:
    @strawberry.field
    def book(self, key: str) -> Book:
        if key != "1":
            raise LookupError("there is no such book")
        return Book()


app = GraphQL(strawberry.Schema(Query))
