"""What schemathesis must know about this API and cannot read from its document."""

import itertools
import os

import schemathesis
from other_forms import is_other_form
from schemathesis.core.failures import AcceptedNegativeData, Failure

OWNER = os.environ["HYPERVERGE_TEST_EMAIL"]
# These ask the signed-in account for its password again.
ASK_FOR_PASSWORD = ("/api/v1/me/password", "/api/v1/me/second-factor")
OTHER_CLIENT = {"X-Forwarded-For": "198.51.100.1"}
number = itertools.count(1)


@schemathesis.hook
def before_call(
    context: schemathesis.HookContext, case: schemathesis.Case, kwargs: dict[str, object]
) -> None:
    """Keeps one request from deciding about the answers to later ones.

    With an `Idempotency-Key` that was used before, the API answers as it did then, although the thing
    may be gone: each valid create gets a key of its own. After a wrong password, an account has to wait:
    nobody guesses that of the account which the test signs in with, or only as another client.
    """
    if case.operation.path.startswith(ASK_FOR_PASSWORD):
        case.headers.update(OTHER_CLIENT)
    if isinstance(case.body, dict) and "password" in case.body:
        email = case.body.get("email")
        if isinstance(email, str) and email.strip().lower() == OWNER:
            case.body["email"] = "somebody.else@example.com"
    if case.headers.get("Idempotency-Key") and case.meta and case.meta.generation.mode.is_positive:
        case.headers["Idempotency-Key"] = f"key-{next(number)}"


@schemathesis.hook
def filter_failure(
    context: schemathesis.HookContext,
    failure: Failure,
    case: schemathesis.Case,
    response: schemathesis.Response,
) -> bool:
    """Data that breaks its schema may be accepted if it is another form of valid data."""
    is_accepted = isinstance(failure, AcceptedNegativeData)
    return not (is_accepted and is_other_form(case.operation.path, case.method, case.body))
