//! Finds resources by name, ID or ID prefix.

use super::Resource;
use crate::client::{Client, Paginator};
use crate::session::{client, decode_and_warn, not_found};
use crate::{print, teams};
use anyhow::{Result, bail};
use hyperverge_protocol::names::to_slug;
use serde::de::IgnoredAny;
use serde_json::json;

/// Minimum length of an ID prefix used to select a resource.
const MIN_ID_PREFIX_LEN: usize = 4;

/// Selects a resource by name or ID.
#[derive(Debug, clap::Args)]
pub(crate) struct ResourceArg {
    /// Name or ID.
    #[arg(value_name = "NAME")]
    pub(crate) name_or_id: String,
}

/// Returns the only resource with the given name, ID or ID prefix, preferring a team editor's own.
pub(crate) async fn find_by_name<R: Resource>(client: &Client, query: &str) -> Result<R> {
    let mut items = Paginator::new(client, R::PATH).fetch_all::<R>().await?;
    let ids = matching_ids(&items, query);
    items.retain(|item| ids.contains(&item.id()));
    if items.len() > 1 {
        let own_ids = teams::fetch_own_ids(client, R::PATH).await?;
        if items.iter().any(|item| own_ids.contains(&item.id())) {
            items.retain(|item| own_ids.contains(&item.id()));
        }
    }
    if items.len() > 1 {
        let lines: Vec<String> = items.iter().map(format_candidate).collect();
        bail!("'{query}' is ambiguous. Use one of these IDs instead:\n{}", lines.join("\n"));
    }
    items.pop().ok_or_else(|| unknown_name::<R>(query))
}

pub(crate) fn unknown_name<R: Resource>(name: &str) -> anyhow::Error {
    let hint = format!("Run `hyperverge {}` to see what is available.", R::LIST_COMMAND);
    not_found(&format!("no {} matches '{name}'. {hint}", R::TYPE_NAME)).into()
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
    let has_slug = |item: &&R| item.name() == to_slug(query.to_owned());
    let has_id_prefix =
        |item: &&R| query.len() >= MIN_ID_PREFIX_LEN && item.id().starts_with(query);
    let matchers: [&dyn Fn(&&R) -> bool; 5] = [
        &has_id,
        &|item| has_name(item) && !item.has_ended(),
        &has_name,
        &has_slug,
        &has_id_prefix,
    ];
    let matches =
        matchers.iter().map(|matcher| items.iter().filter(matcher).map(R::id).collect::<Vec<_>>());
    matches.into_iter().find(|ids| !ids.is_empty()).unwrap_or_default()
}

/// Sends `POST` to the resource's `verb` endpoint, or `DELETE` if `verb` is `None`, then prints
/// `success_message`.
pub(crate) async fn run_action<R: Resource>(
    selector: &ResourceArg,
    verb: Option<&str>,
    success_message: &str,
) -> Result<()> {
    let client = client()?;
    let path = R::resolve_path(&client, &selector.name_or_id).await?;
    match verb {
        Some(verb) => {
            let response = client.post(&format!("{path}/{verb}"), &json!({})).await?;
            decode_and_warn::<IgnoredAny>(&response)?;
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
    use hyperverge_api_types::{MaintenanceWindow, Silence, StatusPost};
    use serde_json::Value;

    const ID: &str = "0198c0de-0000-7000-8000-000000000001";
    const TIMESTAMP: &str = "2026-01-31T12:00:00.000Z";

    fn agent(id: &str, host_name: &str, state: &str) -> Agent {
        let response = json!({
            "id": id, "host_name": host_name, "state": state,
            "region": "eu", "version": "1", "capabilities": [], "enrolled_at": TIMESTAMP,
            "monitors": 0, "draining": false, "ephemeral": false, "key_id": id, "old_keys": false,
            "status": "online", "outdated": false,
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
                "updated_at": TIMESTAMP, "revision": 1, "unknown_monitors": [],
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
}
