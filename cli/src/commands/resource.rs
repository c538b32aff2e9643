//! Generic listing and lookup of API resources. To support a new resource, implement [`Resource`]
//! for its response type.

use super::ResourceArg;
use crate::client::{Client, Page, Paginator};
use crate::print;
use crate::session::{Output, client, not_found};
use anyhow::{Result, bail};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;

/// Minimum length of an ID prefix used to select a resource.
const MIN_ID_PREFIX_LEN: usize = 4;

/// An API resource that the CLI can list and look up.
pub(crate) trait Resource: DeserializeOwned {
    /// The response type of the list endpoint.
    type List: DeserializeOwned + Into<Page<Self>>;
    /// Path of the list endpoint, relative to `/api/v1`.
    const PATH: &str;
    /// Name of the resource type, as used in error messages.
    const TYPE_NAME: &str;
    /// Column headings for the cells returned by [`Self::row`].
    const COLUMNS: &[&str];

    fn id(&self) -> String;

    /// Returns the name by which users refer to the resource.
    fn name(&self) -> String;

    fn row(&self) -> Vec<String>;

    /// Returns `true` if the resource is revoked, expired or resolved, in which case a newer
    /// resource may reuse its name.
    fn has_ended(&self) -> bool {
        false
    }
}

pub(super) async fn fetch_all<R: Resource>(client: &Client) -> Result<Vec<R>> {
    Ok(Paginator::new(client, R::PATH).fetch_all::<R::List, R>().await?)
}

/// Prints all resources of type `R` in the selected output format.
pub(super) async fn list<R: Resource>(output: Output) -> Result<()> {
    list_at::<R>(R::PATH, output).await
}

/// Prints the resources listed at `path`, which may include query filters.
pub(super) async fn list_at<R: Resource>(path: &str, output: Output) -> Result<()> {
    let client = client()?;
    let pages = Paginator::new(&client, path);
    if output.is_table() {
        let rows: Vec<_> = pages.fetch_all::<R::List, R>().await?.iter().map(R::row).collect();
        print::table(R::COLUMNS, &rows);
    } else {
        output.print_if_structured(&json!({ "items": pages.fetch_all_json().await? }));
    }
    Ok(())
}

/// Resolves a name, ID or ID prefix to the ID of a single resource.
pub(super) async fn resolve_id<R: Resource>(client: &Client, query: &str) -> Result<String> {
    let items = fetch_all::<R>(client).await?;
    match &matching_ids(&items, query)[..] {
        [id] => Ok(id.clone()),
        [] => Err(not_found(&format!("there is no {} called {query}", R::TYPE_NAME)).into()),
        ids => {
            let candidates = items.iter().filter(|item| ids.contains(&item.id()));
            let lines: Vec<String> = candidates.map(format_candidate).collect();
            bail!("{query} can mean several; give the id of one:\n{}", lines.join("\n"))
        }
    }
}

/// Formats one match of an ambiguous name, with its ID and the details that distinguish it.
fn format_candidate<R: Resource>(item: &R) -> String {
    let id = item.id();
    let cells: Vec<String> = item.row().into_iter().filter(|cell| *cell != id).collect();
    format!("  {id}  {}", cells.join("  "))
}

/// Returns the IDs of the resources that match `query`. Revoked, expired or resolved resources only
/// match by name if no active resource does.
fn matching_ids<R: Resource>(items: &[R], query: &str) -> Vec<String> {
    let has_id = |item: &&R| item.id() == query;
    let has_name = |item: &&R| item.name().eq_ignore_ascii_case(query);
    let has_id_prefix =
        |item: &&R| query.len() >= MIN_ID_PREFIX_LEN && item.id().starts_with(query);
    let matchers: [&dyn Fn(&&R) -> bool; 4] =
        [&has_id, &|item| has_name(item) && !item.has_ended(), &has_name, &has_id_prefix];
    let matches =
        matchers.iter().map(|matcher| items.iter().filter(matcher).map(R::id).collect::<Vec<_>>());
    matches.into_iter().find(|ids| !ids.is_empty()).unwrap_or_default()
}

/// Sends `POST` to the resource's `verb` endpoint, or `DELETE` if `verb` is `None`, then prints
/// `success_message`.
pub(super) async fn run_action<R: Resource>(
    selector: &ResourceArg,
    verb: Option<&str>,
    success_message: &str,
) -> Result<()> {
    let client = client()?;
    let path = format!("{}/{}", R::PATH, resolve_id::<R>(&client, &selector.name_or_id).await?);
    match verb {
        Some(verb) => {
            client.post::<IgnoredAny>(&format!("{path}/{verb}"), &json!({})).await?;
        }
        None => client.delete(&path).await?,
    }
    print::line(&format!("{}: {success_message}", selector.name_or_id));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{Agent, Monitor};
    use crate::session::decode_response;
    use hyperverge_api_types::{ApiToken, MaintenanceWindow, Member, Silence, StatusPost};
    use serde_json::Value;

    const ID: &str = "0198c0de-0000-7000-8000-000000000001";
    const TIMESTAMP: &str = "2026-01-31T12:00:00.000Z";

    fn agent(id: &str, host_name: &str, state: &str) -> Agent {
        let response = json!({
            "id": id, "host_name": host_name, "state": state,
            "region": "eu", "version": "1", "capabilities": [], "enrolled_at": TIMESTAMP,
        });
        decode_response(&response).unwrap()
    }

    #[test]
    fn name_lookup_prefers_active_agents() {
        let items = [
            agent("aaaa1", "web", "revoked"),
            agent("aaaa2", "web", "enrolled"),
            agent("bbbb3", "db", "enrolled"),
            agent("bbbb4", "db", "enrolled"),
        ];
        let lookup = |query| matching_ids(&items, query);
        assert_eq!(lookup("WEB"), ["aaaa2"]);
        assert_eq!(lookup("aaaa1"), ["aaaa1"]);
        assert_eq!(lookup("db"), ["bbbb3", "bbbb4"], "the person decides");
        assert_eq!(lookup("bbbb"), ["bbbb3", "bbbb4"]);
        assert!(lookup("aaa").is_empty(), "too short for an id");
    }

    #[test]
    fn name_lookup_prefers_active_resource_over_expired_one() {
        const ACTIVE_ID: &str = "0198c0de-0000-7000-8000-000000000002";
        fn pair<R: Resource>(to_json: impl Fn(&str, &str) -> Value, states: [&str; 2]) -> [R; 2] {
            [(ID, states[0]), (ACTIVE_ID, states[1])]
                .map(|(id, state)| decode_response(&to_json(id, state)).unwrap())
        }
        let suppression = |id: &str, state: &str| {
            json!({
                "id": id, "name": "deploy", "comment": "deploy", "state": state, "matchers": {},
                "starts_at": TIMESTAMP, "ends_at": TIMESTAMP, "created_by": ID, "created_at": TIMESTAMP,
                "updated_at": TIMESTAMP, "revision": 1,
            })
        };
        let post = |id: &str, state: &str| {
            json!({
                "id": id, "page": "shop", "kind": "incident", "title": "deploy", "parts": [],
                "starts_at": TIMESTAMP, "updates": [{ "at": TIMESTAMP, "state": state, "text": "" }],
                "revision": 1, "created_at": TIMESTAMP, "updated_at": TIMESTAMP,
            })
        };
        let states = ["expired", "active"];
        assert_eq!(matching_ids::<Silence>(&pair(suppression, states), "deploy"), [ACTIVE_ID]);
        assert_eq!(
            matching_ids::<MaintenanceWindow>(&pair(suppression, states), "deploy"),
            [ACTIVE_ID]
        );
        assert_eq!(
            matching_ids::<StatusPost>(&pair(post, ["over", "looking"]), "deploy"),
            [ACTIVE_ID]
        );
    }

    #[test]
    fn table_row_shows_unknown_enum_values_verbatim() {
        let response = json!({
            "id": ID, "name": "shop", "kind": "gopher", "target": "shop.example",
            "gopher": { "selector": "/" }, "revision": 1, "created_at": TIMESTAMP, "updated_at": TIMESTAMP,
            "state": { "verdict": "flapping", "scope": "continental", "since": TIMESTAMP },
        });
        let row = decode_response::<Monitor>(&response).unwrap().row();
        assert_eq!(row, ["shop", "flapping", "continental", "gopher", "shop.example"]);
    }

    #[test]
    fn table_row_tolerates_fields_missing_from_older_server() {
        let member = json!({
            "id": ID, "email": "a@example.com", "role": "owner", "second_factor": false,
            "created_at": TIMESTAMP, "seen_at": null,
        });
        let row = decode_response::<Member>(&member).unwrap().row();
        assert_eq!(row, ["a@example.com", "owner", "false", "", ""]);
        let token = json!({ "id": ID, "name": "ci", "role": "editor", "prefix": "hv_1", "created_at": TIMESTAMP });
        let row = decode_response::<ApiToken>(&token).unwrap().row();
        assert_eq!(row, ["ci", "hv_1", "editor", "", "false", "", ""]);
    }
}
