//! The demo shop's stateless API, which requires a bearer token.

use crate::clock;
use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::http::header::AUTHORIZATION;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, post};
use axum::{Json, Router};
use rand::RngExt;
use serde::Serialize;

#[derive(Serialize)]
struct Orders {
    waiting: u32,
}

#[derive(Serialize)]
struct Basket {
    id: u32,
}

#[derive(Serialize)]
struct Order {
    basket: u32,
    is_paid: bool,
}

pub(super) fn router(token: &str) -> Router {
    Router::new()
        .route("/api/orders", get(get_orders))
        .route("/api/baskets", post(create_basket))
        .route("/api/baskets/{id}", delete(async || StatusCode::NO_CONTENT))
        .route("/api/baskets/{id}/order", post(place_order))
        .route_layer(from_fn_with_state(format!("Bearer {token}"), require_token))
}

async fn require_token(
    State(expected_header): State<String>,
    request: Request,
    next: Next,
) -> Response {
    if request.headers().get(AUTHORIZATION).is_none_or(|actual| *actual != *expected_header) {
        return (StatusCode::UNAUTHORIZED, "this API needs its token\n").into_response();
    }
    next.run(request).await
}

async fn get_orders() -> Json<Orders> {
    Json(Orders { waiting: clock::rng().random_range(3..20) })
}

async fn create_basket() -> (StatusCode, Json<Basket>) {
    (StatusCode::CREATED, Json(Basket { id: clock::rng().random() }))
}

async fn place_order(Path(basket): Path<u32>) -> Json<Order> {
    Json(Order { basket, is_paid: true })
}
