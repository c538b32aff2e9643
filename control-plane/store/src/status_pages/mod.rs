//! Storage for status pages and their posts.

pub mod announcements;
pub mod former_names;

use super::{Record, Row, StoreError, Table, Tx, Value, to_json_column};
use crate::{from_row, limits, params};
use hyperverge_control_core::ids::{IncidentId, OrganisationId, StatusPageId, StatusPostId};
use hyperverge_control_core::status_page::{Post, StatusPage};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A stored status page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredPage {
    pub id: StatusPageId,
    pub page: StatusPage,
    /// The owning team, or `None` for the organisation.
    pub team: Option<String>,
    /// Revision number, starting at 1. Also used as the ETag.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// A stored status page post.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredPost {
    pub page_id: StatusPageId,
    pub incident_id: Option<IncidentId>,
    pub post: Post,
    /// Revision number, starting at 1. Also used as the ETag.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

pub const STATUS_PAGES: Table<StoredPage> = Table {
    get: "SELECT * FROM status_pages WHERE organisation_id = $1 AND id = $2",
    lock: "SELECT * FROM status_pages WHERE organisation_id = $1 AND id = $2 FOR UPDATE",
    list: "SELECT * FROM status_pages WHERE organisation_id = $1 AND id > $2 ORDER BY id LIMIT $3",
    newest_first: false,
    count: "SELECT COUNT(*) AS found FROM status_pages WHERE organisation_id = $1",
    insert:
        "INSERT INTO status_pages (organisation_id, id, name, title, published, parts, revision,
            created_at, updated_at, host, networks, appearance, password, published_with_password,
            response_times, maintenance, team)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17)",
    update:
        "UPDATE status_pages SET name = $3, title = $4, published = $5, parts = $6, revision = $7,
            created_at = $8, updated_at = $9, host = $10, networks = $11, appearance = $12,
            password = $13, published_with_password = $14, response_times = $15, maintenance = $16,
            team = $17
        WHERE organisation_id = $1 AND id = $2",
    read: page_from_row,
};

pub const STATUS_POSTS: Table<StoredPost> = Table {
    get: "SELECT * FROM status_posts WHERE organisation_id = $1 AND id = $2",
    lock: "SELECT * FROM status_posts WHERE organisation_id = $1 AND id = $2 FOR UPDATE",
    list: "SELECT * FROM status_posts WHERE organisation_id = $1 AND id < $2
        AND ($4 IS NULL OR incident_id = $4) ORDER BY id DESC LIMIT $3",
    newest_first: true,
    count: "SELECT COUNT(*) AS found FROM status_posts WHERE organisation_id = $1",
    insert: "INSERT INTO status_posts (organisation_id, id, page_id, kind, title, parts, starts_at,
            ends_at, updates, revision, created_at, updated_at, incident_id, from_window)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
    update:
        "UPDATE status_posts SET page_id = $3, kind = $4, title = $5, parts = $6, starts_at = $7,
            ends_at = $8, updates = $9, revision = $10, created_at = $11, updated_at = $12,
            incident_id = $13, from_window = $14
        WHERE organisation_id = $1 AND id = $2",
    read: post_from_row,
};

/// Looks up a page by the name in its URL, and returns it with its organisation ID.
pub async fn find_by_name(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, StoreError> {
    const SQL: &str = "SELECT * FROM status_pages WHERE name = $1";
    tx.fetch_optional_as(SQL, params![name], page_with_organisation_from_row).await
}

/// Looks up a published page by its current or former name, and returns it with its organisation
/// ID.
pub async fn find_published(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, StoreError> {
    let page = match find_by_name(tx, name).await? {
        Some(current) => Some(current),
        None => former_names::find_page(tx, name).await?,
    };
    Ok(page.filter(|(_, stored)| stored.page.published))
}

/// Returns the ID of the page that uses `host` as its custom domain.
pub async fn find_id_by_host(tx: &mut Tx, host: &str) -> Result<Option<StatusPageId>, StoreError> {
    const SQL: &str = "SELECT id FROM status_pages WHERE host = $1";
    tx.fetch_optional_as(SQL, params![host], |row| row.get("id")).await
}

/// Returns the names of all published pages.
pub async fn list_published_names(tx: &mut Tx) -> Result<Vec<String>, StoreError> {
    const SQL: &str =
        "SELECT name FROM status_pages WHERE published OR published_with_password ORDER BY name";
    tx.fetch_as(SQL, params![], |row| row.get("name")).await
}

/// Maps each custom domain to its page's current name, followed by any former names.
///
/// Unpublished pages are included, because a custom domain must not serve anything else.
pub async fn names_by_host(tx: &mut Tx) -> Result<BTreeMap<String, Vec<String>>, StoreError> {
    const SQL: &str = "SELECT p.name, p.host, f.name AS former FROM status_pages p
        LEFT JOIN former_page_names f ON f.organisation_id = p.organisation_id AND f.page_id = p.id
            AND NOT EXISTS (SELECT 1 FROM status_pages o WHERE o.name = f.name)
        WHERE p.host IS NOT NULL";

    let mut hosts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for row in &tx.fetch_all(SQL, params![]).await? {
        let names = hosts.entry(row.get("host")?).or_insert(vec![row.get("name")?]);
        names.extend(row.get::<Option<String>>("former")?);
    }
    Ok(hosts)
}

/// Returns a page's unresolved incidents, followed by its latest posts that started, ended or were
/// updated at or after `since`.
pub async fn list_posts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    page_id: StatusPageId,
    since: Timestamp,
) -> Result<Vec<Post>, StoreError> {
    const SQL: &str = r#"SELECT * FROM (
            SELECT *, (kind = 'incident' AND updates NOT LIKE '%"state":"over"%') AS is_open
            FROM status_posts WHERE organisation_id = $1 AND page_id = $2
        ) p WHERE is_open OR starts_at >= $3 OR ends_at >= $3 OR updated_at >= $3
        ORDER BY is_open DESC, starts_at DESC LIMIT $4"#;
    let values = params![organisation_id, page_id, since, limits::MAX_DISPLAYED_POSTS];
    tx.fetch_as(SQL, values, |row| post_from_row(row).map(|stored| stored.post)).await
}

/// Counts a page's posts, except those that a maintenance window would create again as they are.
pub async fn count_written_posts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    page_id: StatusPageId,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS found FROM status_posts
        WHERE organisation_id = $1 AND page_id = $2 AND (NOT from_window OR revision > 1)";
    let row = tx.fetch_optional(SQL, params![organisation_id, page_id]).await?;
    row.map_or(Ok(0), |row| row.get("found"))
}

/// Updates a page's posts after its components are renamed.
pub async fn rename_components(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    page_id: StatusPageId,
    renames: &BTreeMap<&str, &str>,
) -> Result<(), StoreError> {
    const SELECT: &str = "SELECT id, parts FROM status_posts
        WHERE organisation_id = $1 AND page_id = $2";
    const SELECT_FOR_UPDATE: &str = "SELECT id, parts FROM status_posts
        WHERE organisation_id = $1 AND page_id = $2 FOR UPDATE";
    const UPDATE: &str = "UPDATE status_posts SET parts = $3, revision = revision + 1
        WHERE organisation_id = $1 AND id = $2";

    if renames.is_empty() {
        return Ok(());
    }

    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    for row in &tx.fetch_all(sql, params![organisation_id, page_id]).await? {
        let id: StatusPostId = row.get("id")?;
        let old_components: Vec<String> = row.json("parts")?;
        let components: Vec<&str> = old_components
            .iter()
            .map(|name| renames.get(name.as_str()).copied().unwrap_or(name))
            .collect();
        if components != old_components {
            tx.execute(UPDATE, params![organisation_id, id, to_json_column("parts", &components)?])
                .await?;
        }
    }
    Ok(())
}

/// Deletes a post and its pending subscriber notifications.
pub async fn delete_post(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: StatusPostId,
) -> Result<(), StoreError> {
    for sql in [
        "DELETE FROM status_letters WHERE organisation_id = $1 AND post_id = $2",
        "DELETE FROM status_posts WHERE organisation_id = $1 AND id = $2",
    ] {
        tx.execute(sql, params![organisation_id, id]).await?;
    }
    Ok(())
}

/// Deletes a page with its posts and subscribers.
pub async fn delete(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: StatusPageId,
) -> Result<(), StoreError> {
    for sql in [
        "DELETE FROM status_letters WHERE organisation_id = $1 AND subscriber_id IN
            (SELECT id FROM status_subscribers WHERE organisation_id = $1 AND page_id = $2)",
        "DELETE FROM status_subscribers WHERE organisation_id = $1 AND page_id = $2",
        "DELETE FROM status_posts WHERE organisation_id = $1 AND page_id = $2",
        "DELETE FROM status_announcements WHERE organisation_id = $1 AND page_id = $2",
        "DELETE FROM former_page_names WHERE organisation_id = $1 AND page_id = $2",
        "DELETE FROM status_pages WHERE organisation_id = $1 AND id = $2",
    ] {
        tx.execute(sql, params![organisation_id, id]).await?;
    }
    Ok(())
}

fn page_with_organisation_from_row(row: &Row) -> Result<(OrganisationId, StoredPage), StoreError> {
    Ok((row.get("organisation_id")?, page_from_row(row)?))
}

fn page_from_row(row: &Row) -> Result<StoredPage, StoreError> {
    let is_protected = row.get::<Option<String>>("password")?.is_some();
    let page = StatusPage {
        name: row.get("name")?,
        title: row.get("title")?,
        published: row.get(if is_protected { "published_with_password" } else { "published" })?,
        host: row.get("host")?,
        networks: row.json("networks")?,
        password: is_protected.then(|| row.json("password")).transpose()?,
        appearance: row.json("appearance")?,
        response_times: row.json("response_times")?,
        maintenance: row.parse("maintenance")?,
        ..StatusPage::default()
    };

    Ok(from_row!(row => StoredPage {
        get: id, team, revision, created_at, updated_at;
        .. page: page.with_sections(row.json("parts")?),
    }))
}

fn post_from_row(row: &Row) -> Result<StoredPost, StoreError> {
    let post = from_row!(row => Post {
        get: id, title, starts_at, ends_at, from_window;
        parse: kind;
        json: components = "parts", updates;
    });
    Ok(from_row!(row => StoredPost {
        get: page_id, incident_id, revision, created_at, updated_at;
        .. post: post.normalised(),
    }))
}

impl Record for StoredPage {
    type Id = StatusPageId;

    fn id(&self) -> StatusPageId {
        self.id
    }

    fn bump_revision(&mut self, now: Timestamp) {
        self.revision += 1;
        self.updated_at = now;
    }

    fn column_values(&self) -> Result<Vec<Value>, StoreError> {
        let page = &self.page;
        Ok(params![
            self.id,
            &page.name,
            &page.title,
            page.published && page.password.is_none(),
            to_json_column("parts", &page.sections())?,
            self.revision,
            self.created_at,
            self.updated_at,
            page.host.clone(),
            to_json_column("networks", &page.networks)?,
            to_json_column("appearance", &page.appearance)?,
            page.password
                .as_ref()
                .map(|password| to_json_column("password", password))
                .transpose()?,
            page.published && page.password.is_some(),
            to_json_column("response_times", &page.response_times)?,
            page.maintenance.as_str(),
            self.team.clone()
        ])
    }
}

impl Record for StoredPost {
    type Id = StatusPostId;

    fn id(&self) -> StatusPostId {
        self.post.id
    }

    fn bump_revision(&mut self, now: Timestamp) {
        self.revision += 1;
        self.updated_at = now;
    }

    fn column_values(&self) -> Result<Vec<Value>, StoreError> {
        let post = &self.post;
        Ok(params![
            post.id,
            self.page_id,
            post.kind.as_str(),
            &post.title,
            to_json_column("parts", &post.components)?,
            post.starts_at,
            post.ends_at,
            to_json_column("updates", &post.updates)?,
            self.revision,
            self.created_at,
            self.updated_at,
            self.incident_id,
            post.from_window
        ])
    }
}
