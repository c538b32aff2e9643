//! `hyperverge status-pages`: status pages for customers, and their posts.

use super::{AppearanceOptions, Named, Resource, act, find, list};
use crate::client::Client;
use crate::print::{self, row};
use crate::session::{Output, argument, client, optional_argument};
use anyhow::{Context, Result};
use clap::Subcommand;
use hyperverge_api_types::{
    NewStatusPost, NewStatusUpdate, Page, StatusPage, StatusPost, StatusSubscriber,
};
use hyperverge_control_core::status_page::{PostKind, PostState};
use serde::de::IgnoredAny;
use std::path::{Path, PathBuf};
use std::time::Duration;

impl Resource for StatusPage {
    type List = Page<Self>;
    const PATH: &str = "status-pages";
    const NOUN: &str = "status page";
    const HEAD: &[&str] = &["NAME", "TITLE", "PUBLISHED", "LOST MONITORS"];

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
    const NOUN: &str = "post";
    const HEAD: &[&str] = &["ID", "PAGE", "KIND", "TITLE", "STARTS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.title.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.id, self.page, self.kind, self.title, self.starts_at]
    }
}

impl Resource for StatusSubscriber {
    type List = Page<Self>;
    const PATH: &str = "status-subscribers";
    const NOUN: &str = "subscriber";
    const HEAD: &[&str] = &["PAGE", "KIND", "ADDRESS", "SINCE"];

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

/// Endings of the files that belong to an exported page, besides `index.html`.
const FORMS: [&str; 4] = [".json", ".atom", ".svg", ".shields.json"];
/// How often `--watch` writes the page again.
const EVERY: Duration = Duration::from_secs(15);

/// Commands for status pages.
#[derive(Debug, Subcommand)]
pub enum StatusPagesCommand {
    /// List all status pages.
    List(Output),
    /// Change the logo, the colour, the links or the framing sites. An empty value removes them.
    Edit {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        appearance: AppearanceOptions,
    },
    /// List the posts of all status pages.
    Posts(Output),
    /// List the subscribers of all status pages.
    Subscribers(Output),
    /// End the subscription of an address.
    Unsubscribe(Named),
    /// Write a post about an incident or planned work.
    Post {
        /// Name of the status page.
        page: String,
        title: String,
        text: String,
        /// Affected part of the page.
        #[arg(long)]
        part: Option<Vec<String>>,
        /// Take the start and the affected parts from this incident.
        #[arg(long, value_name = "ID", conflicts_with = "from")]
        incident: Option<String>,
        /// When planned work begins, RFC 3339. Without it, the post is about an incident.
        #[arg(long, value_name = "TIME", requires = "until")]
        from: Option<String>,
        /// When planned work ends, RFC 3339.
        #[arg(long, value_name = "TIME", requires = "from")]
        until: Option<String>,
    },
    /// Add an update to a post.
    Update {
        #[command(flatten)]
        named: Named,
        text: String,
        /// New state: looking, found, watching, under_way or over.
        #[arg(long)]
        state: String,
    },
    /// Write a status page as files for another host, which works while the control plane is down.
    Export {
        name: String,
        folder: PathBuf,
        /// Write the page again every 15 seconds, until you press Ctrl-C.
        #[arg(short, long)]
        watch: bool,
    },
    /// Delete a status page and its posts.
    Delete(Named),
}

impl StatusPagesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<StatusPage>(output).await,
            Self::Edit { named, appearance } => {
                let (change, client) = (appearance.change()?, client()?);
                let id = find::<StatusPage>(&client, &named.named).await?;
                client.patch::<IgnoredAny>(&format!("{}/{id}", StatusPage::PATH), &change).await?;
                print::line(&format!("{}: changed", named.named));
                Ok(())
            }
            Self::Posts(output) => list::<StatusPost>(output).await,
            Self::Subscribers(output) => list::<StatusSubscriber>(output).await,
            Self::Unsubscribe(named) => act::<StatusSubscriber>(&named, None, "unsubscribed").await,
            Self::Post { page, title, text, part, incident, from, until } => {
                let (kind, state) = match from {
                    Some(_) => (PostKind::Maintenance, PostState::Planned),
                    None => (PostKind::Incident, PostState::Looking),
                };
                let body = NewStatusPost {
                    page,
                    kind,
                    title,
                    parts: part,
                    incident_id: optional_argument("incident", incident.as_deref())?,
                    starts_at: optional_argument("starts_at", from.as_deref())?,
                    ends_at: optional_argument("ends_at", until.as_deref())?,
                    updates: vec![NewStatusUpdate { at: None, state, text }],
                };
                let made: StatusPost = client()?.post(StatusPost::PATH, &body).await?;
                print::line(&made.id.to_string());
                Ok(())
            }
            Self::Update { named, text, state } => {
                let client = client()?;
                let id = find::<StatusPost>(&client, &named.named).await?;
                let path = format!("{}/{id}/updates", StatusPost::PATH);
                let body = NewStatusUpdate { at: None, state: argument("state", &state)?, text };
                client.post::<IgnoredAny>(&path, &body).await?;
                print::line(&format!("{}: update added", named.named));
                Ok(())
            }
            Self::Export { name, folder, watch } => export(&name, &folder, watch).await,
            Self::Delete(named) => act::<StatusPage>(&named, None, "deleted").await,
        }
    }
}

async fn export(name: &str, folder: &Path, watch: bool) -> Result<()> {
    let client = client()?;
    std::fs::create_dir_all(folder).with_context(|| format!("making {}", folder.display()))?;
    loop {
        match write_all(&client, name, folder).await {
            Ok(()) if !watch => {
                print::line(&format!("{name}: written into {}", folder.display()));
                return Ok(());
            }
            Ok(()) => {}
            // The files of the last success stay, and show their time.
            Err(error) if watch => print::line(&format!("{name}: {error:#}")),
            Err(error) => return Err(error),
        }
        tokio::time::sleep(EVERY).await;
    }
}

async fn write_all(client: &Client, name: &str, folder: &Path) -> Result<()> {
    let mut files = vec![
        (name.to_owned(), "index.html".to_owned()),
        ("status.css".to_owned(), "status.css".to_owned()),
        ("status.js".to_owned(), "status.js".to_owned()),
    ];
    files.extend(FORMS.map(|form| (format!("{name}{form}"), format!("{name}{form}"))));
    let mut texts = Vec::new();
    for (from, to) in files {
        texts.push((to, client.page(&format!("/status/{from}")).await?));
    }
    for (to, text) in texts {
        // Renaming replaces a file at once, so that no visitor gets half of one.
        let (draft, file) = (folder.join(format!(".{to}.new")), folder.join(&to));
        std::fs::write(&draft, text)
            .and_then(|()| std::fs::rename(&draft, &file))
            .with_context(|| format!("writing {}", file.display()))?;
    }
    Ok(())
}
