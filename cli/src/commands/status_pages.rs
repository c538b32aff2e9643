//! The `hyperverge status-pages` commands, which manage public status pages and their posts.

use super::page_export::{ExportOptions, export};
use super::page_options::{FLAGS, describe_replaced_components, update_components};
use super::status_posts::{add_update, api_state};
use crate::client::Client;
use crate::commands::flags::SOURCE_FILTER;
use crate::fields;
use crate::print::{self, row};
use crate::resource::{
    CreateArgs, Definition, Resource, ResourceArg, StandardVerbs, Verb, create, list, run_action,
};
use crate::session::{Output, decode_and_warn, parse_argument, parse_optional_argument};
use crate::syntax::UsageError;
use crate::teams;
use anyhow::{Result, bail};
use clap::Subcommand;
use hyperverge_api_types::{NewStatusUpdate, StatusPage, StatusPost, StatusSubscriber};
use hyperverge_control_core::status_page::PostState;
use serde_json::Value;

impl Resource for StatusPage {
    const PATH: &str = "status-pages";
    const TYPE_NAME: &str = "status page";
    const LIST_COMMAND: &str = "status-pages list";
    const COLUMNS: &[&str] = &["NAME", "TITLE", "PUBLISHED", "SUBSCRIBERS", "LOST MONITORS"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List status pages"),
            (Verb::Show, "Show a status page"),
            (Verb::Create, "Create a status page"),
            (Verb::Edit, "Edit a status page"),
            (Verb::Delete, "Delete a status page, with its posts and subscribers"),
        ],
        deletion_warning: Some("deleting a status page also deletes its posts and subscribers"),
        filters: &[SOURCE_FILTER, teams::FILTER],
        flags: &[FLAGS, &[teams::OWNER]],
        positionals: &["name", "title"],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, name);

    fn row(&self) -> Vec<String> {
        let subscribers = self.subscribers.map_or(0, |counts| counts.total);
        row![self.name, self.title, self.published, subscribers, self.unknown_monitors.join(",")]
    }

    async fn prepare_create(_client: &Client, body: &mut Value) -> Result<()> {
        let name_or_title = body.get("name").or(body.get("title")).cloned().unwrap_or_default();
        fields::set_default(body, "name", name_or_title.clone());
        fields::set_default(body, "title", name_or_title);
        update_components(body, &Value::Null)
    }

    fn edit_warning(patch: &Value, current: &Value) -> Option<String> {
        describe_replaced_components(patch, current)
    }

    fn prepare_edit(patch: &mut Value, current: &Value) -> Result<()> {
        // An unset shell variable must not make a protected page public.
        if patch.get("password").is_some_and(Value::is_null) {
            bail!(UsageError::new("to remove the password, use --remove-password"));
        }
        update_components(patch, current)
    }

    async fn print_created(client: &Client, response: &Value) -> Result<()> {
        let Self { name, published, password, .. } = decode_and_warn(response)?;
        let url =
            if password.is_some() { client.base_url().to_owned() } else { client.anonymous_url() };
        print::line(&format!("{url}/status/{name}"));
        if let Some(domain) = response["host"].as_str() {
            print::stderr_line(&format!("Custom domain: {domain}"));
        }
        if !published {
            print::stderr_line(&format!(
                "This page is a draft. To publish it, run `hyperverge status-pages edit {name} --publish`."
            ));
        }
        Ok(())
    }
}

impl Resource for StatusSubscriber {
    const PATH: &str = "status-subscribers";
    const TYPE_NAME: &str = "subscriber";
    const LIST_COMMAND: &str = "status-pages subscribers";
    const COLUMNS: &[&str] = &["PAGE", "KIND", "ADDRESS", "SINCE", "LAST ERROR"];
    crate::resource::identified_by!(id, address);

    fn row(&self) -> Vec<String> {
        let error = self.last_error.as_deref().unwrap_or_default();
        row![self.page, self.kind, self.address, self.created_at, error]
    }
}

/// Commands for status pages.
#[derive(Debug, Subcommand)]
pub(crate) enum StatusPagesCommand {
    #[command(flatten)]
    Standard(StandardVerbs<StatusPage>),
    /// List the posts of all status pages.
    Posts(Output),
    /// List the subscribers of all status pages.
    Subscribers(Output),
    /// Remove a subscriber.
    Unsubscribe {
        #[command(flatten)]
        selector: ResourceArg,
        /// Accepted like in the `delete` commands, although there is no prompt to skip.
        #[arg(short = 'y', long = "yes", hide = true)]
        _yes: bool,
    },
    /// Publish a post about an incident or scheduled maintenance.
    #[command(args = CreateArgs::field_args(&StatusPost::DEFINITION))]
    Post(CreateArgs),
    /// Add an update to a post, identified by its title or ID. To change a page, use `edit`.
    Update {
        #[command(flatten)]
        selector: ResourceArg,
        /// Text of the update.
        text: String,
        /// New status: investigating, identified, monitoring, resolved, in-progress or completed.
        #[arg(long)]
        state: String,
        /// Impact on the affected components: degraded or outage.
        #[arg(long)]
        impact: Option<String>,
    },
    /// Cancel scheduled maintenance and notify subscribers.
    Cancel {
        #[command(flatten)]
        selector: ResourceArg,
        #[arg(default_value = "This maintenance has been cancelled.")]
        text: String,
    },
    /// Export a status page as static files, so that another host can serve it while the control
    /// plane is down.
    Export(ExportOptions),
}

impl StatusPagesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::Standard(verb) => verb.run().await,
            Self::Posts(output) => list::<StatusPost>(output).await,
            Self::Subscribers(output) => list::<StatusSubscriber>(output).await,
            Self::Unsubscribe { selector, .. } => {
                run_action::<StatusSubscriber>(&selector, None, "unsubscribed").await
            }
            Self::Post(args) => create::<StatusPost>(args).await,
            Self::Update { selector, text, state, impact } => {
                let state = parse_argument("--state", api_state(&state))?;
                let impact = parse_optional_argument("--impact", impact.as_deref().map(api_state))?;
                add_update(
                    &selector,
                    NewStatusUpdate { at: None, state, impact, cancelled: false, text },
                )
                .await
            }
            Self::Cancel { selector, text } => {
                let state = PostState::Resolved;
                add_update(
                    &selector,
                    NewStatusUpdate { at: None, state, cancelled: true, impact: None, text },
                )
                .await
            }
            Self::Export(options) => export(options).await,
        }
    }
}
