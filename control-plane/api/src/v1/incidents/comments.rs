//! `GET` and `POST /incidents/{id}/comments`.

use super::participants::UserEmails;
use crate::caller::{TeamEditor, Viewer};
use crate::idempotency::PostRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits, teams};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::auditable;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_store::audit::{self, AuditEvent, Diff};
use hyperverge_control_store::comments::{self, Comment};
use hyperverge_control_store::incidents;
use serde::Serialize;

/// A comment on an incident.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Comment)]
pub(super) struct CommentView {
    /// The comment's event number in the incident timeline.
    number: i64,
    author: types::Person,
    at: ApiTimestamp,
    text: String,
}

auditable!(CommentView { number, author, at, text });

/// Adds a comment to an open or resolved incident. Comments appear in the timeline and the
/// post-mortem.
#[utoipa::path(post, path = "/incidents/{id}/comments", tag = "incidents", operation_id = "comment_on_incident",
    params(("id" = Uuid, Path, description = "The incident ID")),
    request_body = types::NewComment, responses((status = 201, body = CommentView)))]
pub(super) async fn comment(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<IncidentId>,
    request: PostRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let types::NewComment { text } = body.parse()?;
    validate_comment_text(&text)?;

    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;

    let organisation = caller.organisation;
    let incident = incidents::get(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    teams::authorise(&mut tx, caller, &incident).await?;
    let new_comment = comments::insert(&mut tx, organisation, id, caller.actor, &text, now)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    if comments::count(&mut tx, organisation, id).await? > limits::MAX_COMMENTS {
        let limit = limits::MAX_COMMENTS;
        return Err(Problem::conflict(format!(
            "this incident has reached the limit of {limit} comments"
        )));
    }

    let users = UserEmails::load(&mut tx, organisation, [caller.actor]).await?;
    let view = CommentView::new(new_comment, &users);
    let event = AuditEvent {
        action: "created",
        kind: "comment",
        id: String::new(),
        name: &text,
        changes: Diff::added(&view),
    };
    audit::record(&mut tx, &caller, event).await?;
    request.commit(&api, tx, StatusCode::CREATED, &view).await
}

/// Lists the comments on an incident, oldest first.
#[utoipa::path(get, path = "/incidents/{id}/comments", tag = "incidents", operation_id = "list_incident_comments",
    params(("id" = Uuid, Path, description = "The incident ID"), PageQuery),
    responses((status = 200, body = Page<CommentView>)))]
pub(super) async fn comments(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<IncidentId>,
    Params(query): Params<PageQuery>,
) -> Result<Paged<CommentView>, Problem> {
    let organisation = caller.organisation;
    let after_number = query.cursor_number()?;
    let fetch_limit = query.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    incidents::get(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    let items = comments::list_page(&mut tx, organisation, id, after_number, fetch_limit).await?;
    let authors: Vec<_> = items.iter().map(|comment| comment.author_id).collect();
    let users = UserEmails::load(&mut tx, organisation, authors).await?;
    let page = Paged::new(items, &query, |comment| comment.number.to_string())?;
    Ok(page.map(|comment| CommentView::new(comment, &users)))
}

impl CommentView {
    fn new(comment: Comment, users: &UserEmails) -> Self {
        Self {
            number: comment.number,
            author: users.user_response(comment.author_id),
            at: ApiTimestamp::from(comment.created_at),
            text: comment.text,
        }
    }
}

fn validate_comment_text(text: &str) -> Result<(), Problem> {
    let is_forbidden_char = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
    let has_valid_length =
        text.chars().count() <= limits::MAX_COMMENT_CHARS && !text.trim().is_empty();
    if has_valid_length && !text.chars().any(is_forbidden_char) {
        return Ok(());
    }
    let limit = limits::MAX_COMMENT_CHARS;
    Err(Problem::invalid_field("text", format!("must be 1 to {limit} characters of plain text")))
}
