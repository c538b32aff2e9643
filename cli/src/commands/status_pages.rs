//! The `hyperverge status-pages` commands, which manage public status pages and their posts.

use super::page_export::{ExportOptions, export};
use super::page_options::PageOptions;
use super::{ManagedListArgs, Resource, ResourceArg, list, resolve_id, run_action};
use crate::print::{self, row};
use crate::session::{Output, client, decode_and_warn, parse_argument, parse_optional_argument};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{
    NewStatusPost, NewStatusUpdate, Page, StatusPage, StatusPost, StatusSubscriber,
};
use hyperverge_control_core::status_page::{PostKind, PostState};
use serde::de::IgnoredAny;

impl Resource for StatusPage {
    type List = Page<Self>;
    const PATH: &str = "status-pages";
    const TYPE_NAME: &str = "status page";
    const COLUMNS: &[&str] = &["NAME", "TITLE", "PUBLISHED", "LOST MONITORS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.name, self.title, self.published, self.unknown_monitors.join(",")]
    }
}

impl Resource for StatusPost {
    type List = Page<Self>;
    const PATH: &str = "status-posts";
    const TYPE_NAME: &str = "post";
    const COLUMNS: &[&str] = &["ID", "PAGE", "KIND", "TITLE", "STARTS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.title.clone()
    }

    fn has_ended(&self) -> bool {
        self.updates.last().is_some_and(|update| update.state.is(PostState::Resolved))
    }

    fn row(&self) -> Vec<String> {
        row![self.id, self.page, self.kind, self.title, self.starts_at]
    }
}

impl Resource for StatusSubscriber {
    type List = Page<Self>;
    const PATH: &str = "status-subscribers";
    const TYPE_NAME: &str = "subscriber";
    const COLUMNS: &[&str] = &["PAGE", "KIND", "ADDRESS", "SINCE"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.address.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.page, self.kind, self.address, self.created_at]
    }
}

/// Commands for status pages.
#[derive(Debug, Subcommand)]
pub enum StatusPagesCommand {
    /// List all status pages.
    List(ManagedListArgs),
    /// Edit a status page. Pass an empty value to clear the logo, the colour or a list.
    Edit {
        #[command(flatten)]
        selector: ResourceArg,
        #[command(flatten)]
        options: Box<PageOptions>,
    },
    /// List the posts of all status pages.
    Posts(Output),
    /// List the subscribers of all status pages.
    Subscribers(Output),
    /// Remove a subscriber.
    Unsubscribe(ResourceArg),
    /// Publish a post about an incident or scheduled maintenance.
    Post {
        /// Name of the status page.
        page: String,
        title: String,
        text: String,
        /// Affected component of the page.
        #[arg(long, visible_alias = "component")]
        part: Option<Vec<String>>,
        /// Copy the start time and affected components from this incident.
        #[arg(long, value_name = "ID", conflicts_with = "from")]
        incident: Option<String>,
        /// Start of the scheduled maintenance, in RFC 3339 format. If omitted, the post describes
        /// an incident.
        #[arg(long, value_name = "TIME", requires = "until")]
        from: Option<String>,
        /// End of the scheduled maintenance, in RFC 3339 format.
        #[arg(long, value_name = "TIME", requires = "from")]
        until: Option<String>,
    },
    /// Add an update to a post.
    Update {
        #[command(flatten)]
        selector: ResourceArg,
        text: String,
        /// New state: looking, found, watching, under_way or over.
        #[arg(long)]
        state: String,
    },
    /// Cancel scheduled maintenance and notify subscribers.
    Cancel {
        #[command(flatten)]
        selector: ResourceArg,
        #[arg(default_value = "This work will not take place.")]
        text: String,
    },
    /// Export a status page as static files, so that another host can serve it while the control
    /// plane is down.
    Export(ExportOptions),
    /// Delete a status page and its posts.
    Delete(ResourceArg),
}

impl StatusPagesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(args) => args.list::<StatusPage>().await,
            Self::Edit { selector, options } => {
                let change = options.into_patch()?;
                let client = client()?;
                let id = resolve_id::<StatusPage>(&client, &selector.name_or_id).await?;
                let path = format!("{}/{id}", StatusPage::PATH);
                decode_and_warn::<IgnoredAny>(&client.patch(&path, &change).await?)?;
                print::line(&format!("{}: changed", selector.name_or_id));
                Ok(())
            }
            Self::Posts(output) => list::<StatusPost>(output).await,
            Self::Subscribers(output) => list::<StatusSubscriber>(output).await,
            Self::Unsubscribe(selector) => {
                run_action::<StatusSubscriber>(&selector, None, "unsubscribed").await
            }
            Self::Post { page, title, text, part, incident, from, until } => {
                let (kind, state) = match from {
                    Some(_) => (PostKind::Maintenance, PostState::Scheduled),
                    None => (PostKind::Incident, PostState::Investigating),
                };
                let body = NewStatusPost {
                    page,
                    kind,
                    title,
                    parts: part,
                    incident_id: parse_optional_argument("incident", incident.as_deref())?,
                    starts_at: parse_optional_argument("starts_at", from.as_deref())?,
                    ends_at: parse_optional_argument("ends_at", until.as_deref())?,
                    updates: vec![NewStatusUpdate { at: None, state, cancelled: false, text }],
                };
                let created_post: StatusPost =
                    decode_and_warn(&client()?.post(StatusPost::PATH, &body).await?)?;
                print::line(&created_post.id.to_string());
                Ok(())
            }
            Self::Update { selector, text, state } => {
                let state = parse_argument("state", &state)?;
                add_update(&selector, NewStatusUpdate { at: None, state, cancelled: false, text })
                    .await
            }
            Self::Cancel { selector, text } => {
                let state = PostState::Resolved;
                add_update(&selector, NewStatusUpdate { at: None, state, cancelled: true, text })
                    .await
            }
            Self::Export(options) => export(options).await,
            Self::Delete(selector) => run_action::<StatusPage>(&selector, None, "deleted").await,
        }
    }
}

async fn add_update(post: &ResourceArg, body: NewStatusUpdate) -> Result<()> {
    let client = client()?;
    let id = resolve_id::<StatusPost>(&client, &post.name_or_id).await?;
    client.post::<IgnoredAny>(&format!("{}/{id}/updates", StatusPost::PATH), &body).await?;
    let message = if body.cancelled { "cancelled" } else { "update added" };
    print::line(&format!("{}: {message}", post.name_or_id));
    Ok(())
}
