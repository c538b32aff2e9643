//! Generic listing and lookup of API resources. To support a new resource, implement [`Resource`]
//! for its response type.

use super::Named;
use crate::client::{Client, Page, Pages};
use crate::print;
use crate::session::{Output, client, not_found};
use anyhow::{Result, bail};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;

/// Minimum length of an ID prefix used to select a resource.
const ID_CHARS: usize = 4;

/// An API resource that the CLI can list and look up.
pub(crate) trait Resource: DeserializeOwned {
    /// The response type of the list endpoint.
    type List: DeserializeOwned + Into<Page<Self>>;
    /// Path of the list endpoint, relative to `/api/v1`.
    const PATH: &str;
    /// Name of the resource type, as used in error messages.
    const NOUN: &str;
    /// Column headings for the cells returned by [`Self::row`].
    const HEAD: &[&str];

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

pub(super) async fn all<R: Resource>(client: &Client) -> Result<Vec<R>> {
    Ok(Pages::of(client, R::PATH).all::<R::List, R>().await?)
}

/// Prints all resources of type `R` in the selected output format.
pub(super) async fn list<R: Resource>(output: Output) -> Result<()> {
    list_at::<R>(R::PATH, output).await
}

/// Prints the resources listed at `path`, which may include query filters.
pub(super) async fn list_at<R: Resource>(path: &str, output: Output) -> Result<()> {
    let client = client()?;
    let pages = Pages::of(&client, path);
    if output.is_table() {
        let rows: Vec<_> = pages.all::<R::List, R>().await?.iter().map(R::row).collect();
        print::table(R::HEAD, &rows);
    } else {
        output.printed(&json!({ "items": pages.raw().await? }));
    }
    Ok(())
}

/// Resolves a name, ID or ID prefix to the ID of a single resource.
pub(super) async fn find<R: Resource>(client: &Client, named: &str) -> Result<String> {
    let items = all::<R>(client).await?;
    match &meant(&items, named)[..] {
        [one] => Ok(one.clone()),
        [] => Err(not_found(&format!("there is no {} called {named}", R::NOUN)).into()),
        several => {
            let meant = items.iter().filter(|item| several.contains(&item.id()));
            let lines: Vec<String> = meant.map(candidate).collect();
            bail!("{named} can mean several; give the id of one:\n{}", lines.join("\n"))
        }
    }
}

/// Formats one match of an ambiguous name, with its ID and the details that distinguish it.
fn candidate<R: Resource>(item: &R) -> String {
    let id = item.id();
    let cells: Vec<String> = item.row().into_iter().filter(|cell| *cell != id).collect();
    format!("  {id}  {}", cells.join("  "))
}

/// Returns the IDs of the resources that match `query`. Resources that have ended only match by
/// name if no active resource does.
fn meant<R: Resource>(items: &[R], named: &str) -> Vec<String> {
    let has_id = |item: &&R| item.id() == named;
    let has_name = |item: &&R| item.name().eq_ignore_ascii_case(named);
    let begins = |item: &&R| named.len() >= ID_CHARS && item.id().starts_with(named);
    let ways: [&dyn Fn(&&R) -> bool; 4] =
        [&has_id, &|item| has_name(item) && !item.has_ended(), &has_name, &begins];
    let found = ways.iter().map(|way| items.iter().filter(way).map(R::id).collect::<Vec<_>>());
    found.into_iter().find(|found| !found.is_empty()).unwrap_or_default()
}

/// Sends `POST` to the resource's `verb` endpoint, or `DELETE` if `verb` is `None`, then prints
/// `success_message`.
pub(super) async fn act<R: Resource>(named: &Named, verb: Option<&str>, done: &str) -> Result<()> {
    let client = client()?;
    let path = format!("{}/{}", R::PATH, find::<R>(&client, &named.named).await?);
    match verb {
        Some(verb) => {
            client.post::<IgnoredAny>(&format!("{path}/{verb}"), &json!({})).await?;
        }
        None => client.delete(&path).await?,
    }
    print::line(&format!("{}: {done}", named.named));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{Agent, Monitor};
    use crate::session::typed;
    use hyperverge_api_types::{ApiToken, MaintenanceWindow, Member, Silence, StatusPost};
    use serde_json::Value;

    const ID: &str = "0198c0de-0000-7000-8000-000000000001";
    const AT: &str = "2026-01-31T12:00:00.000Z";

    fn agent(id: &str, host_name: &str, state: &str) -> Agent {
        let answer = json!({
            "id": id, "host_name": host_name, "state": state,
            "region": "eu", "version": "1", "capabilities": [], "enrolled_at": AT,
        });
        typed(&answer).unwrap()
    }

    #[test]
    fn a_name_means_what_is_not_revoked() {
        let items = [
            agent("aaaa1", "web", "revoked"),
            agent("aaaa2", "web", "enrolled"),
            agent("bbbb3", "db", "enrolled"),
            agent("bbbb4", "db", "enrolled"),
        ];
        let meant = |named| meant(&items, named);
        assert_eq!(meant("WEB"), ["aaaa2"]);
        assert_eq!(meant("aaaa1"), ["aaaa1"]);
        assert_eq!(meant("db"), ["bbbb3", "bbbb4"], "the person decides");
        assert_eq!(meant("bbbb"), ["bbbb3", "bbbb4"]);
        assert!(meant("aaa").is_empty(), "too short for an id");
    }

    #[test]
    fn name_means_the_silence_window_or_post_that_has_not_ended() {
        const LATER: &str = "0198c0de-0000-7000-8000-000000000002";
        fn pair<R: Resource>(answer: impl Fn(&str, &str) -> Value, states: [&str; 2]) -> [R; 2] {
            [(ID, states[0]), (LATER, states[1])].map(|(id, it)| typed(&answer(id, it)).unwrap())
        }
        let suppression = |id: &str, state: &str| {
            json!({
                "id": id, "name": "deploy", "comment": "deploy", "state": state, "matchers": {},
                "starts_at": AT, "ends_at": AT, "created_by": ID, "created_at": AT,
                "updated_at": AT, "revision": 1,
            })
        };
        let post = |id: &str, state: &str| {
            json!({
                "id": id, "page": "shop", "kind": "incident", "title": "deploy", "parts": [],
                "starts_at": AT, "updates": [{ "at": AT, "state": state, "text": "" }],
                "revision": 1, "created_at": AT, "updated_at": AT,
            })
        };
        let states = ["expired", "active"];
        assert_eq!(meant::<Silence>(&pair(suppression, states), "deploy"), [LATER]);
        assert_eq!(meant::<MaintenanceWindow>(&pair(suppression, states), "deploy"), [LATER]);
        assert_eq!(meant::<StatusPost>(&pair(post, ["over", "looking"]), "deploy"), [LATER]);
    }

    #[test]
    fn row_shows_words_of_newer_control_plane() {
        let answer = json!({
            "id": ID, "name": "shop", "kind": "gopher", "target": "shop.example",
            "gopher": { "selector": "/" }, "revision": 1, "created_at": AT, "updated_at": AT,
            "state": { "verdict": "flapping", "scope": "continental", "since": AT },
        });
        let row = typed::<Monitor>(&answer).unwrap().row();
        assert_eq!(row, ["shop", "flapping", "continental", "gopher", "shop.example"]);
    }

    #[test]
    fn row_accepts_answer_of_released_control_plane() {
        let person = json!({
            "id": ID, "email": "a@example.com", "role": "owner", "second_factor": false,
            "created_at": AT, "seen_at": null,
        });
        let row = typed::<Member>(&person).unwrap().row();
        assert_eq!(row, ["a@example.com", "owner", "false", "", ""]);
        let token =
            json!({ "id": ID, "name": "ci", "role": "editor", "prefix": "hv_1", "created_at": AT });
        let row = typed::<ApiToken>(&token).unwrap().row();
        assert_eq!(row, ["ci", "hv_1", "editor", "", "false", "", ""]);
    }
}
