"""What the campaign expects of each API, and the two that Python frameworks serve."""

import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from .command import Site
from .proxy import Proxy


@dataclass(frozen=True)
class Sample:
    """The operation whose answer the campaign breaks."""

    monitor: str
    path: str
    number_field: str
    time_field: str


@dataclass(frozen=True)
class Release:
    """The monitors that the second release changes."""

    deploy: Callable[[], None]
    added: Sequence[str]
    removed: Sequence[str]
    renamed: tuple[str, str]
    changed: str


@dataclass(frozen=True)
class Subject:
    document: str
    options: Sequence[str]
    credentials: Mapping[str, str]
    sample: Sample
    release: Release
    # The monitors that `--try` must pause. Any other pause is a false alarm.
    paused: Sequence[str] = ()
    # The paths that the report must name, and that no check may ask.
    left_out: Sequence[str] = ()
    interval: str = "5s"


def fastapi(site: Site, proxy: Proxy) -> Subject:
    token = secrets.token_hex(20)

    def deploy(release: str = "2") -> None:
        proxy.upstream = site.uvicorn("shop", {"RELEASE": release, "TOKEN": token})

    deploy("1")
    return Subject(
        document="/openapi.json",
        options=[],
        credentials={"API_SHOP_HTTPBEARER_TOKEN": token},
        sample=Sample("shop-get-order", "/orders/7", "id", "created"),
        release=Release(
            deploy,
            added=["shop-list-coupons"],
            removed=["shop-list-offers"],
            renamed=("shop-list-products", "shop-browse-products"),
            changed="shop-get-stock",
        ),
        paused=["shop-get-invoice"],
        left_out=["/catalog", "/logout"],
    )


def django(site: Site, proxy: Proxy) -> Subject:
    token = secrets.token_hex(20)

    def deploy(release: str = "2") -> None:
        variables = {
            "RELEASE": release,
            "TOKEN": token,
            "DATABASE": str(site.installation.folder / "library.db"),
        }
        address = site.free_address()
        proxy.upstream = site.start(
            ["-m", "harness.contracts.apps.library", address], address, variables
        )

    deploy("1")
    return Subject(
        document="/api/schema/",
        options=["--value", "id=1"],
        credentials={"API_LIBRARY_TOKEN_AUTH_KEY": f"Token {token}"},
        sample=Sample("library-users-retrieve", "/api/users/1/", "id", "date_joined"),
        release=Release(
            deploy,
            added=["library-types-list", "library-types-retrieve"],
            removed=["library-permissions-list", "library-permissions-retrieve"],
            renamed=("library-users-list", "library-members-list"),
            changed="library-groups-retrieve",
        ),
    )
