"""Serves a sample FastAPI shop, for testing OpenAPI imports.

A route's `name` sets its summary and default operation ID in the OpenAPI document.
"""
# mypy: disable-error-code="import-not-found, untyped-decorator"

import os
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Literal
from uuid import UUID

from fastapi import APIRouter, Depends, FastAPI, HTTPException, Path, Query
from fastapi.responses import PlainTextResponse
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from pydantic import BaseModel, Field, HttpUrl

IS_FIRST_RELEASE = os.environ["RELEASE"] == "1"
CUSTOMER_ID = UUID("3f2b8c1e-5d4a-4e6f-9a7b-1c2d3e4f5a6b")
logout_times: list[datetime] = []


class Card(BaseModel):
    kind: Literal["card"] = "card"
    expires: date


class Invoice(BaseModel):
    kind: Literal["invoice"] = "invoice"
    due_in: timedelta


class Order(BaseModel):
    id: int
    customer: UUID
    created: datetime
    total: Decimal
    payment: Annotated[Card | Invoice, Field(discriminator="kind")]
    shipped: datetime | None = None
    note: str | None = None


class Customer(BaseModel):
    id: UUID = CUSTOMER_ID
    name: str = "Zoë"
    homepage: HttpUrl | None = HttpUrl("https://example.com/zoe")


class Product(BaseModel):
    sku: str
    price: float = Field(gt=0)
    tags: set[str] = set()


class Stock(BaseModel):
    count: int


class StockByStore(BaseModel):
    count: dict[str, int]


def require_token(
    credentials: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())],
) -> None:
    if credentials.credentials != os.environ["TOKEN"] or logout_times:
        raise HTTPException(401)


app = FastAPI(title="Shop")
private_router = APIRouter(dependencies=[Depends(require_token)])


def build_order(number: int) -> Order:
    payment = Card(expires=date(2040, 1, 31)) if number % 2 else Invoice(due_in=timedelta(days=14))
    return Order(
        id=number,
        customer=CUSTOMER_ID,
        created=datetime.now(UTC),
        total=Decimal("19.90"),
        payment=payment,
    )


@app.get("/health", name="health")
def get_health() -> dict[str, bool]:
    return {"ok": True}


@app.get("/version", response_class=PlainTextResponse, name="version")
def get_version() -> str:
    return "1.4.2"


@app.get(
    "/products",
    operation_id="list_products" if IS_FIRST_RELEASE else "browse_products",
    name="products",
)
def list_products(limit: Annotated[int, Query(ge=1, le=100)] = 20) -> list[Product]:
    return [Product(sku="tea", price=4, tags={"green"})][:limit]


@app.get("/products/{sku}", name="product")
def get_product(sku: Annotated[str, Path(openapi_examples={"tea": {"value": "tea"}})]) -> Product:
    if sku != "tea":
        raise HTTPException(404)
    return Product(sku=sku, price=4.5)


@app.get("/search")
def search(words: Annotated[str, Query(min_length=2, examples=["green tea"])]) -> list[Product]:
    return [Product(sku="tea", price=4.5)] if words == "green tea" else []


@app.get(
    "/stock",
    operation_id="get_stock",
    response_model=Stock if IS_FIRST_RELEASE else StockByStore,
    name="stock",
)
def get_stock() -> object:
    return {"count": 3 if IS_FIRST_RELEASE else {"north": 3}}


@app.get(
    "/offers" if IS_FIRST_RELEASE else "/coupons",
    operation_id="list_offers" if IS_FIRST_RELEASE else "list_coupons",
    name="offers",
)
def list_offers() -> list[str]:
    return ["spring"]


@app.get("/catalog", deprecated=True, name="catalog")
def get_catalog() -> None:
    raise HTTPException(410)


@private_router.get("/orders", name="orders")
def list_orders() -> list[Order]:
    return [build_order(1), build_order(2)]


@private_router.get("/orders/{number}", operation_id="get_order", name="one_order")
def get_order(number: Annotated[int, Path(examples=[7])]) -> Order:
    return build_order(number)


@private_router.get("/customers/{key}", name="customer")
def get_customer(key: Annotated[UUID, Path(examples=[str(CUSTOMER_ID)])]) -> Customer:
    if key != CUSTOMER_ID:
        raise HTTPException(404)
    return Customer()


@private_router.get("/invoices/{number}", operation_id="get_invoice", name="invoice")
def get_invoice(number: Annotated[int, Path(examples=[999])]) -> Invoice:
    """Always returns HTTP 404, even for the example number. Many real APIs have such examples."""
    raise HTTPException(404, f"there is no invoice {number}")


@private_router.get("/logout")
def logout() -> None:
    logout_times.append(datetime.now(UTC))


app.include_router(private_router)
