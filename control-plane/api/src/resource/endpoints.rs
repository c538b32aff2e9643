//! Registers the shared handlers for a resource, together with their OpenAPI operations.

use super::handlers::{self, PatchQuery};
use super::{ApiFuture, Kind, Listed, Loadable, NoFilter, ResourceRequest, Schemas, Writable};
use crate::page::{Page, PageQuery};
use crate::precondition::IfMatch;
use crate::{Api, Problem};
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::{MethodFilter, on};
use futures_util::future::BoxFuture;
use hyperverge_control_core::people::Role;
use std::marker::PhantomData;
use std::sync::Arc;
use utoipa::openapi::extensions::ExtensionsBuilder;
use utoipa::openapi::header::{Header, HeaderBuilder};
use utoipa::openapi::path::{OperationBuilder, Parameter, ParameterBuilder};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::{Content, HttpMethod, Ref, Required, ResponseBuilder};
use utoipa::{IntoParams, PartialSchema, ToSchema};
use utoipa_axum::router::OpenApiRouter;

const JSON: &str = "application/json";

/// Handlers are type-erased, so that axum's routing code is compiled only once for all of them.
type Handler = Arc<
    dyn Fn(ResourceRequest, Request) -> BoxFuture<'static, Result<Response, Problem>> + Send + Sync,
>;

fn erase<F: ApiFuture<Response> + 'static>(handler: fn(ResourceRequest, Request) -> F) -> Handler {
    Arc::new(move |request, http_request| Box::pin(handler(request, http_request)))
}

/// Builds a resource's router. Each method takes the operation's ID and summary.
pub(crate) struct Endpoints<R> {
    router: OpenApiRouter<Api>,
    resource: PhantomData<R>,
}

enum Verb {
    List {
        filters: Vec<Parameter>,
    },
    Get,
    Create {
        request: String,
        query: Vec<Parameter>,
    },
    Put,
    /// `POST …/{id}/replace`, which is the same as `PUT`.
    PostReplace,
    Patch,
    Delete,
}

struct Endpoint<'a> {
    kind: &'static Kind,
    verb: Verb,
    operation_id: &'a str,
    summary: &'a str,
    /// The name of the response's schema.
    response: String,
}

impl<R: Loadable> Endpoints<R> {
    pub(crate) fn new() -> Self {
        Self { router: OpenApiRouter::default(), resource: PhantomData }
    }

    pub(crate) fn into_router(self) -> OpenApiRouter<Api> {
        self.router
    }

    pub(crate) fn get(self, id: &str, summary: &str) -> Self {
        self.add::<R>(Verb::Get, id, summary, erase(handlers::get::<R>))
    }

    pub(crate) fn delete(self, id: &str, summary: &str) -> Self {
        self.add::<R>(Verb::Delete, id, summary, erase(handlers::delete::<R>))
    }

    fn add<Body: ToSchema>(
        mut self,
        verb: Verb,
        operation_id: &str,
        summary: &str,
        handler: Handler,
    ) -> Self {
        let response = self.add_schema::<Body>();
        let endpoint = Endpoint { kind: R::KIND, verb, operation_id, summary, response };
        Self { router: endpoint.register(self.router, handler), ..self }
    }

    /// Adds a schema to the document, and returns its name.
    fn add_schema<T: ToSchema>(&mut self) -> String {
        let name = T::name().into_owned();
        let components = self.router.get_openapi_mut().components.get_or_insert_default();
        if !components.schemas.contains_key(&name) {
            let mut schemas = vec![(name.clone(), T::schema())];
            T::schemas(&mut schemas);
            components.schemas.extend(schemas);
        }
        name
    }
}

impl<R: Listed> Endpoints<R> {
    pub(crate) fn list(self, id: &str, summary: &str) -> Self {
        let filters = R::Filter::into_params(|| None);
        self.add::<R>(Verb::List { filters }, id, summary, erase(handlers::list::<R>))
    }
}

impl<R: Writable> Endpoints<R> {
    pub(crate) fn create(self, id: &str, summary: &str) -> Self {
        self.create_with::<R, NoFilter>(id, summary)
    }

    /// Like [`Self::create`], but documents another response type and query parameters.
    pub(crate) fn create_with<Body: ToSchema, Query: IntoParams>(
        mut self,
        id: &str,
        summary: &str,
    ) -> Self {
        let verb = Verb::Create {
            request: self.add_schema::<R::Request>(),
            query: Query::into_params(|| None),
        };
        self.add::<Body>(verb, id, summary, erase(handlers::write::<R>))
    }

    pub(crate) fn put(self, id: &str, summary: &str) -> Self {
        self.add::<R>(Verb::Put, id, summary, erase(handlers::write::<R>))
    }

    pub(crate) fn post_replace(self, id: &str, summary: &str) -> Self {
        self.add::<R>(Verb::PostReplace, id, summary, erase(handlers::write::<R>))
    }

    pub(crate) fn patch(self, id: &str, summary: &str) -> Self {
        self.add::<R>(Verb::Patch, id, summary, erase(handlers::write::<R>))
    }
}

impl Endpoint<'_> {
    fn register(mut self, mut router: OpenApiRouter<Api>, handler: Handler) -> OpenApiRouter<Api> {
        let kind = self.kind;
        let (method, filter, suffix, role) = match self.verb {
            Verb::List { .. } => (HttpMethod::Get, MethodFilter::GET, "", kind.read_role),
            Verb::Create { .. } => (HttpMethod::Post, MethodFilter::POST, "", kind.create_role),
            Verb::Get => (HttpMethod::Get, MethodFilter::GET, "/{id}", kind.read_role),
            Verb::Put => (HttpMethod::Put, MethodFilter::PUT, "/{id}", kind.update_role),
            Verb::Patch => (HttpMethod::Patch, MethodFilter::PATCH, "/{id}", kind.update_role),
            Verb::Delete => (HttpMethod::Delete, MethodFilter::DELETE, "/{id}", kind.create_role),
            Verb::PostReplace => {
                (HttpMethod::Post, MethodFilter::POST, "/{id}/replace", kind.update_role)
            }
        };
        let service = on(filter, move |State(api): State<Api>, request: Request| async move {
            let (request, http_request) =
                ResourceRequest::extract(api, kind, role, request).await?;
            handler(request, http_request).await
        });

        // A fixed path hides `{id}` for every method, so its other methods need their own routes.
        if suffix == "/{id}" {
            let get_paths = if method == HttpMethod::Get { &[] } else { kind.get_paths };
            for name in kind.post_paths.iter().chain(get_paths) {
                router = router.route(&format!("{}/{name}", kind.path), service.clone());
            }
        }

        let path = format!("{}{suffix}", kind.path);
        let document = router.get_openapi_mut();
        if let Verb::List { .. } = self.verb {
            // The `documentation` module sets the item type from the schema's name.
            self.response.insert_str(0, "Page_");
            let schemas = &mut document.components.get_or_insert_default().schemas;
            schemas.insert(self.response.clone(), Page::<String>::schema());
        }
        document.paths.add_path_operation(&path, vec![method], self.into_operation(role));
        router.route(&path, service)
    }

    fn into_operation(self, role: Role) -> OperationBuilder {
        let Self { kind, verb, operation_id, summary, response: response_schema } = self;
        let content = |schema: &str| Content::new(Some(Ref::from_schema_name(schema)));
        let body = |schema: &str| {
            RequestBodyBuilder::new().required(Some(Required::True)).content(JSON, content(schema))
        };

        let mut response = ResponseBuilder::new();
        if !matches!(verb, Verb::Delete) {
            let etag = HeaderBuilder::from(Header::default())
                .description(Some("The resource version, for use in If-Match and If-None-Match"));
            response =
                response.content(JSON, content(&response_schema)).header("ETag", etag.build());
        }

        let id = ParameterBuilder::from(Parameter::new("id"))
            .description(Some(format!("The {} ID", kind.noun)))
            .schema(Some(utoipa::schema!(Uuid)))
            .build();
        let conditional = [vec![id.clone()], IfMatch::into_params(|| None)].concat();
        let (status, parameters, request) = match verb {
            Verb::List { filters } => {
                ("200", [PageQuery::into_params(|| None), filters].concat(), None)
            }
            Verb::Create { request, query } => ("201", query, Some(body(&request))),
            Verb::Get => ("200", vec![id], None),
            Verb::Put | Verb::PostReplace => {
                ("200", conditional, kind.schemas.map(|schemas| body(schemas.request)))
            }
            Verb::Patch => {
                let request = kind.schemas.map(|Schemas { patch, .. }| {
                    body(patch).content("application/merge-patch+json", content(patch))
                });
                ("200", [conditional, PatchQuery::into_params(|| None)].concat(), request)
            }
            Verb::Delete => ("204", conditional, None),
        };

        OperationBuilder::new()
            .tag(kind.tag)
            .operation_id(Some(operation_id))
            .summary(Some(summary))
            .parameters(Some(parameters))
            .request_body(request.map(RequestBodyBuilder::build))
            .response(status, response)
            .extensions(Some(
                ExtensionsBuilder::new().add("x-required-role", role.as_str()).build(),
            ))
    }
}
