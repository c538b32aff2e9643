//! Generates the six CRUD handlers for a resource built on `definitions.rs`. A macro is needed
//! because the OpenAPI generator requires a separate function for each operation.

/// Defines `operations::router()`, given a description and an operation ID for each handler.
macro_rules! definition_routes {
    (
        $spec:ident => $view:ident at $collection_path:tt, $item_path:tt;
        #[doc = $list_doc:tt] $list:ident,
        #[doc = $create_doc:tt] $create:ident,
        #[doc = $get_doc:tt] $get:ident,
        #[doc = $put_doc:tt] $put:ident,
        #[doc = $patch_doc:tt] $patch:ident,
        #[doc = $delete_doc:tt] $delete:ident,
    ) => {
        mod operations {
            use super::{$spec, $view};
            use axum::{extract::State, response::Response};
            use utoipa_axum::{router::OpenApiRouter, routes};
            use $crate::caller::{Editor, Viewer};
            use $crate::input::{Id, JsonBody, Params};
            use $crate::page::{Page, PageQuery, Paged};
            use $crate::v1::definitions::{self, SpecChange};
            use $crate::{Api, Problem, resource, returned};
            use $crate::{create::CreateRequest, precondition::IfMatch};

            type SpecId = <$spec as hyperverge_control_store::definitions::Spec>::Id;

            pub(super) fn router() -> OpenApiRouter<Api> {
                let router = OpenApiRouter::default().routes(routes!($list, $create));
                router.routes(routes!($get, $put, $patch, $delete))
            }

            #[doc = $list_doc]
            #[utoipa::path(get, path = $collection_path, tag = "reports", params(PageQuery),
                responses((status = 200, body = Page<$view>)))]
            async fn $list(
                State(api): State<Api>, Viewer(caller): Viewer, Params(query): Params<PageQuery>,
            ) -> Result<Paged<$view>, Problem> {
                resource::list(&api, caller, &query, |_| Vec::new()).await
            }

            #[doc = $create_doc]
            #[utoipa::path(post, path = $collection_path, tag = "reports",
                params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
                request_body = $spec, responses((status = 201, body = $view)))]
            async fn $create(
                State(api): State<Api>, Editor(caller): Editor, request: CreateRequest, body: JsonBody,
            ) -> Result<Response, Problem> {
                let new = body.parse_create(&returned::DEFINITION)?;
                resource::create::<$view>(&api, caller, request, &body.0, new).await
            }

            #[doc = $get_doc]
            #[utoipa::path(get, path = $item_path, tag = "reports", params(("id" = Uuid, Path, description = "The resource")),
                responses((status = 200, body = $view, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
            async fn $get(
                State(api): State<Api>, Viewer(caller): Viewer, Id(id): Id<SpecId>,
            ) -> Result<Response, Problem> {
                resource::get::<$view>(&api, caller, id).await
            }

            #[doc = $put_doc]
            #[utoipa::path(put, path = $item_path, tag = "reports", params(("id" = Uuid, Path, description = "The resource"),
                    ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
                request_body = $spec, responses((status = 200, body = $view)))]
            async fn $put(
                State(api): State<Api>, Editor(caller): Editor, Id(id): Id<SpecId>, if_match: IfMatch, body: JsonBody,
            ) -> Result<Response, Problem> {
                definitions::update::<_, $view, _>(&api, caller, id, if_match, body, SpecChange::Replace).await
            }

            #[doc = $patch_doc]
            #[utoipa::path(patch, path = $item_path, tag = "reports", params(("id" = Uuid, Path, description = "The resource"),
                    ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
                request_body = Object, responses((status = 200, body = $view)))]
            async fn $patch(
                State(api): State<Api>, Editor(caller): Editor, Id(id): Id<SpecId>, if_match: IfMatch, body: JsonBody,
            ) -> Result<Response, Problem> {
                definitions::update::<_, $view, _>(&api, caller, id, if_match, body, SpecChange::Patch).await
            }

            #[doc = $delete_doc]
            #[utoipa::path(delete, path = $item_path, tag = "reports", params(("id" = Uuid, Path, description = "The resource"),
                    ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
                responses((status = 204)))]
            async fn $delete(
                State(api): State<Api>, Editor(caller): Editor, Id(id): Id<SpecId>, if_match: IfMatch,
            ) -> Result<http::StatusCode, Problem> {
                definitions::delete::<_, $view>(&api, caller, id, if_match).await
            }
        }
    };
}
pub(super) use definition_routes;
