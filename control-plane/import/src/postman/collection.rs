//! Lists the requests of a collection, in the order in which they run.

use crate::documents::items;
use crate::values::plain;
use anyhow::{Result, ensure};
use serde_json::Value;
use std::rc::Rc;

/// The most requests of a collection.
const REQUESTS: usize = 50_000;

/// A request, with what its folders give it.
#[derive(Clone)]
pub(super) struct Entry<'a> {
    pub(super) name: String,
    /// Its folders and its name, such as `Orders / List`.
    pub(super) title: String,
    /// An object, or only a URL.
    pub(super) request: &'a Value,
    pub(super) auth: &'a Value,
    /// Those of the collection come first.
    pub(super) scripts: Vec<Rc<Script>>,
    pub(super) follows_redirects: bool,
    pub(super) verifies: bool,
}

pub(super) struct Script {
    /// The title of its folder or request.
    pub(super) owner: String,
    /// Otherwise it runs before the request.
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
    /// Adds the authentication, the scripts and the settings of a folder or a request.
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

/// The items of a list that are not switched off.
pub(super) fn enabled(list: &Value) -> impl Iterator<Item = &Value> {
    items(list).iter().filter(|item| item["disabled"] != true && item["enabled"] != false)
}

/// Any value as text. Null is empty.
pub(super) fn text(value: &Value) -> String {
    if value.is_null() { String::new() } else { plain(value) }
}
