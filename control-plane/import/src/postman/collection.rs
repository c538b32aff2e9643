//! Flattens a Postman collection into a list of requests, in execution order.

use crate::documents::items;
use crate::values::plain;
use anyhow::{Result, ensure};
use serde_json::Value;
use std::rc::Rc;

/// Maximum number of requests in a collection.
const REQUESTS: usize = 50_000;

/// A request, together with the settings that it inherits from its folders.
#[derive(Clone)]
pub(super) struct Entry<'a> {
    pub(super) name: String,
    /// The request's folder path and name, such as `Orders / List`.
    pub(super) title: String,
    /// The request definition, which is either an object or a URL string.
    pub(super) request: &'a Value,
    pub(super) auth: &'a Value,
    /// The scripts that apply to the request, starting with collection-level scripts.
    pub(super) scripts: Vec<Rc<Script>>,
    pub(super) follows_redirects: bool,
    pub(super) verifies: bool,
}

pub(super) struct Script {
    /// The title of the folder or request that defines the script.
    pub(super) owner: String,
    /// `true` for a test script, or `false` for a pre-request script.
    pub(super) is_test: bool,
    pub(super) source: String,
}

pub(super) fn entries<'a>(root: &'a Value, exclude: &[String]) -> Result<Vec<Entry<'a>>> {
    let (name, title, scripts) = Default::default();
    let top = Entry {
        name,
        title,
        request: &Value::Null,
        auth: &Value::Null,
        scripts,
        follows_redirects: true,
        verifies: true,
    };

    let (mut open, mut entries) =
        (vec![(root, Rc::new(top.with(root, "the collection")), true)], Vec::new());
    while let Some((item, parent, is_root)) = open.pop() {
        let mut entry = Entry::clone(&parent);
        if !is_root {
            let name = item["name"].as_str().map(str::trim).filter(|name| !name.is_empty());
            entry.name = name.unwrap_or("request").to_owned();
            entry.title = if parent.title.is_empty() {
                entry.name.clone()
            } else {
                format!("{} / {}", parent.title, entry.name)
            };
            let is_named = |text: &String| {
                [&entry.name, &entry.title].iter().any(|it| it.eq_ignore_ascii_case(text.trim()))
            };
            if exclude.iter().any(is_named) {
                continue;
            }
            let owner = entry.title.clone();
            entry = entry.with(item, &owner);
        }

        match item.get("request") {
            Some(request) => entries.push(Entry { request, ..entry }),
            None => {
                let folder = Rc::new(entry);
                open.extend(
                    items(&item["item"]).iter().rev().map(|one| (one, Rc::clone(&folder), false)),
                );
            }
        }
        ensure!(entries.len() <= REQUESTS, "the collection has more than {REQUESTS} requests");
    }
    Ok(entries)
}

impl<'a> Entry<'a> {
    /// Applies a folder's or request's own authentication, scripts and settings on top of the
    /// inherited values.
    fn with(mut self, item: &'a Value, owner: &str) -> Self {
        let own = [&item["request"]["auth"], &item["auth"]].into_iter();
        self.auth = own
            .into_iter()
            .find(|it| it.is_object() && it["type"] != "inherit")
            .unwrap_or(self.auth);

        for event in enabled(&item["event"]) {
            let source = match &event["script"]["exec"] {
                Value::Array(lines) => lines.iter().map(text).collect::<Vec<_>>().join("\n"),
                whole => text(whole),
            };
            let is_test = event["listen"] == "test";
            self.scripts.push(Rc::new(Script { owner: owner.to_owned(), is_test, source }));
        }

        let settings = &item["protocolProfileBehavior"];
        self.follows_redirects =
            settings["followRedirects"].as_bool().unwrap_or(self.follows_redirects);
        self.verifies = settings["strictSSL"].as_bool().unwrap_or(self.verifies);
        self
    }
}

/// Iterates over the items of a list, skipping disabled items.
pub(super) fn enabled(list: &Value) -> impl Iterator<Item = &Value> {
    items(list).iter().filter(|item| item["disabled"] != true && item["enabled"] != false)
}

/// Converts a JSON value to a string, mapping null to the empty string.
pub(super) fn text(value: &Value) -> String {
    if value.is_null() { String::new() } else { plain(value) }
}
