//! Commands for the API's other resources. They find a resource by its name or the beginning
//! of its id, and print lists as tables.

mod access;
mod notifications;
mod people;
mod place;
mod status_pages;

pub use notifications::{ChannelsCommand, DeadLettersCommand, HoldsCommand, RoutesCommand};
pub(crate) use notifications::{maintenance, silences};
pub use people::{PeopleCommand, TokensCommand};
pub use place::{AgentsCommand, RegionsCommand};
pub use status_pages::StatusPagesCommand;

use crate::client::Client;
use crate::print;
use crate::session::{Output, client, in_query};
use anyhow::{Result, bail};
use serde_json::{Value, json};

/// The most pages that it reads of a list.
const PAGES: usize = 500;

/// A kind of resource.
#[derive(Debug)]
pub(crate) struct Noun {
    /// Its path below `/api/v1`.
    path: &'static str,
    /// Its name in errors.
    one: &'static str,
    /// The place of a resource's name in an answer, as a JSON pointer.
    name: &'static str,
    /// Columns of the table: the heading, and the JSON pointer to the value.
    columns: &'static [(&'static str, &'static str)],
}

/// A resource, by name or id.
#[derive(Debug, clap::Args)]
pub struct Named {
    /// Name, id, or beginning of the id.
    #[arg(value_name = "NAME")]
    named: String,
}

impl Noun {
    /// Reads all resources of this kind.
    pub(crate) async fn all(&self, client: &Client) -> Result<Vec<Value>> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        for _ in 0..PAGES {
            let page: Value = client.get(&format!("{}?limit=200{cursor}", self.path)).await?;
            items.extend(print::list(&page, "/items").iter().cloned());
            let Some(next) = page["next_cursor"].as_str() else { break };
            cursor = format!("&cursor={}", in_query(next));
        }
        Ok(items)
    }

    async fn list(&self, output: Output) -> Result<()> {
        let items = self.all(&client()?).await?;
        if output.printed(&json!({ "items": items })) {
            return Ok(());
        }
        let cells =
            |item: &Value| self.columns.iter().map(|(_, place)| cell(item, place)).collect();
        let rows: Vec<Vec<String>> = items.iter().map(cells).collect();
        let head: Vec<&str> = self.columns.iter().map(|(head, _)| *head).collect();
        print::table(&head, &rows);
        Ok(())
    }

    /// Finds the id of a resource by its name, its id, or the beginning of its id.
    async fn find(&self, client: &Client, named: &str) -> Result<String> {
        let items = self.all(client).await?;
        match self.meant(&items, named)[..] {
            [one] => Ok(print::at(one, "/id").to_owned()),
            [] => {
                Err(crate::session::not_found(&format!("there is no {} called {named}", self.one))
                    .into())
            }
            ref several => {
                let ids: Vec<&str> = several.iter().map(|item| print::at(item, "/id")).collect();
                bail!("{named} can mean several; give the id of one: {}", ids.join(", "))
            }
        }
    }

    /// The resources that `named` can mean. Revoked ones count only if there is no other.
    fn meant<'a>(&self, items: &'a [Value], named: &str) -> Vec<&'a Value> {
        let has_id = |item: &&Value| print::at(item, "/id") == named;
        let has_name = |item: &&Value| print::at(item, self.name).eq_ignore_ascii_case(named);
        let begins = |item: &&Value| named.len() >= 4 && print::at(item, "/id").starts_with(named);
        let is_valid = |item: &&Value| {
            print::at(item, "/state") != "revoked" && print::at(item, "/revoked_at").is_empty()
        };
        let ways: [&dyn Fn(&&Value) -> bool; 4] =
            [&has_id, &|item| has_name(item) && is_valid(item), &has_name, &begins];
        let found = ways.iter().map(|way| items.iter().filter(way).collect::<Vec<_>>());
        found.into_iter().find(|found| !found.is_empty()).unwrap_or_default()
    }

    /// Sends a `POST` to the path `verb` of a resource, or a `DELETE` without one. Then prints `done`.
    async fn act(&self, named: &Named, verb: Option<&str>, done: &str) -> Result<()> {
        let client = client()?;
        let id = self.find(&client, &named.named).await?;
        match verb {
            Some(verb) => {
                client
                    .post::<Value>(&format!("{}/{id}/{verb}", self.path), &json!({}))
                    .await
                    .map(drop)?;
            }
            None => client.delete(&format!("{}/{id}", self.path)).await?,
        }
        print::line(&format!("{}: {done}", named.named));
        Ok(())
    }
}

/// Formats a value for people.
fn cell(item: &Value, place: &str) -> String {
    match item.pointer(place) {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Array(list)) => list
            .iter()
            .map(|one| one.as_str().map_or_else(|| one.to_string(), str::to_owned))
            .collect::<Vec<_>>()
            .join(", "),
        Some(Value::Object(fields)) => {
            let pair = |(name, value): (&String, &Value)| {
                format!(
                    "{name}:{}",
                    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
                )
            };
            fields.iter().map(pair).collect::<Vec<_>>().join(", ")
        }
        Some(other) => other.to_string(),
    }
}

/// Reads labels such as `name=value` or `name:value`.
fn labels(pairs: &[String]) -> Result<Value> {
    let mut labels = serde_json::Map::new();
    for pair in pairs {
        let Some((name, value)) = pair.split_once(['=', ':']) else {
            bail!("{pair} is not a label; write name=value");
        };
        labels.insert(name.trim().to_owned(), json!(value.trim()));
    }
    Ok(Value::Object(labels))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_means_what_is_not_revoked() {
        let noun = Noun { path: "agents", one: "agent", name: "/host_name", columns: &[] };
        let items = [
            json!({ "id": "aaaa1", "host_name": "web", "state": "revoked" }),
            json!({ "id": "aaaa2", "host_name": "web", "state": "enrolled" }),
            json!({ "id": "bbbb3", "host_name": "db", "state": "enrolled" }),
            json!({ "id": "bbbb4", "host_name": "db", "state": "enrolled" }),
        ];
        let meant = |named| -> Vec<&str> {
            noun.meant(&items, named).into_iter().map(|item| print::at(item, "/id")).collect()
        };
        assert_eq!(meant("WEB"), ["aaaa2"]);
        assert_eq!(meant("aaaa1"), ["aaaa1"]);
        assert_eq!(meant("db"), ["bbbb3", "bbbb4"], "the person decides");
        assert_eq!(meant("bbbb"), ["bbbb3", "bbbb4"]);
        assert!(meant("aaa").is_empty(), "too short for an id");
    }
}
