//! The `hyperverge status-posts` commands, and updates to posts.

use crate::client::Client;
use crate::commands::flags::{END, START};
use crate::fields;
use crate::print::{self, row};
use crate::resource::{Definition, Flag, Format, Resource, ResourceArg, Verb, parse};
use crate::session::{client, decode_and_warn};
use crate::syntax::UsageError;
use anyhow::{Result, bail};
use hyperverge_api_types::{NewStatusUpdate, StatusPost};
use hyperverge_control_core::status_page::{PostKind, PostState};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

/// The labels that status pages show, and their API values.
const STATE_LABELS: &[(&str, &str)] = &[
    ("investigating", "looking"),
    ("identified", "found"),
    ("monitoring", "watching"),
    ("resolved", "over"),
    ("completed", "over"),
    ("scheduled", "planned"),
    ("in-progress", "under_way"),
    ("operational", "up"),
    ("outage", "disrupted"),
];

/// Converts the label of a state or an impact to its API value. Other input is returned unchanged.
pub(super) fn api_state(text: &str) -> &str {
    let typed = text.to_lowercase().replace([' ', '_'], "-");
    STATE_LABELS.iter().find(|(label, _)| *label == typed).map_or(text, |(_, value)| value)
}

/// Converts a state's API value to its label.
fn state_label(state: &str) -> String {
    let entry = STATE_LABELS.iter().find(|(_, value)| *value == state);
    entry.map_or(state, |(label, _)| label).to_owned()
}

const FLAGS: &[Flag] = &[
    Flag::new("page", "PAGE", "Name of the status page").required().only_for(Verb::Create),
    Flag::new("title", "TITLE", "Title of the post").required(),
    Flag::new("message", "MESSAGE", "Text of the first update").short('m').only_for(Verb::Create),
    Flag::new("component", "COMPONENT", "Affected component. Can be repeated")
        .alias("part")
        .field("parts")
        .format(Format::Repeated(parse::text)),
    Flag::new("state", "STATE", "Initial status. Defaults to investigating or scheduled")
        .only_for(Verb::Create),
    Flag::new("impact", "IMPACT", "Impact on the affected components: degraded or outage")
        .only_for(Verb::Create),
    Flag::new("incident", "ID", "Copy the start time and affected components from this incident")
        .field("incident_id")
        .only_for(Verb::Create)
        .conflicts_with(&["from"]),
    START,
    END,
];

impl Resource for StatusPost {
    const PATH: &str = "status-posts";
    const TYPE_NAME: &str = "post";
    const LIST_COMMAND: &str = "status-posts list";
    const COLUMNS: &[&str] = &["ID", "PAGE", "KIND", "TITLE", "STARTS", "QUEUED", "STATE"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List the posts on all status pages"),
            (Verb::Show, "Show a post and its updates"),
            (
                Verb::Create,
                "Publish a post about an incident or, with --from and --until, scheduled maintenance",
            ),
            (Verb::Edit, "Edit a post. To add an update, use `status-pages update`"),
            (Verb::Delete, "Delete a post"),
        ],
        flags: &[FLAGS],
        positionals: &["page", "title", "message"],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, title);

    fn has_ended(&self) -> bool {
        self.updates.last().is_some_and(|update| update.state.is(PostState::Resolved))
    }

    fn row(&self) -> Vec<String> {
        let state = self.updates.last().map(|update| state_label(&update.state.to_string()));
        row![
            self.id,
            self.page,
            self.kind,
            self.title,
            self.starts_at,
            self.queued_notifications.unwrap_or(0),
            state.unwrap_or_default()
        ]
    }

    async fn prepare_create(_client: &Client, body: &mut Value) -> Result<()> {
        let (kind, default_state) = match (body.get("starts_at"), body.get("ends_at")) {
            (None, None) => (PostKind::Incident, PostState::Investigating),
            (Some(_), Some(_)) => (PostKind::Maintenance, PostState::Scheduled),
            _ => bail!(UsageError::new("scheduled maintenance requires both --from and --until")),
        };
        let Value::String(text) = fields::take(body, "message") else {
            bail!(UsageError::new("missing required arguments: --message <MESSAGE>"));
        };

        let mut update = json!({ "state": default_state, "text": text });
        for field in ["state", "impact"] {
            if let Value::String(label) = fields::take(body, field) {
                update[field] = json!(api_state(&label));
            }
        }
        body["kind"] = json!(kind);
        body["updates"] = json!([update]);
        Ok(())
    }

    async fn print_created(_client: &Client, response: &Value) -> Result<()> {
        print::line(&decode_and_warn::<Self>(response)?.id());
        Ok(())
    }
}

pub(super) async fn add_update(post: &ResourceArg, body: NewStatusUpdate) -> Result<()> {
    let client = client()?;
    let id = StatusPost::resolve_id(&client, &post.name_or_id).await?;
    client.post::<IgnoredAny>(&format!("{}/{id}/updates", StatusPost::PATH), &body).await?;
    let message = if body.cancelled { "cancelled" } else { "update added" };
    print::line(&format!("{}: {message}", post.name_or_id));
    Ok(())
}
