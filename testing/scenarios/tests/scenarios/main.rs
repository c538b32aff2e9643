//! The end-to-end scenarios, one file each. Every one has a HyperVerge of its
//! own, so they do not disturb each other.

mod as_code;
mod commands;
mod compaction;
mod confirmation;
mod console;
mod demo;
mod differences;
mod document;
mod documentation;
mod drill;
mod edits;
mod faults;
mod fetched_tokens;
mod fleet;
mod four_services;
mod import;
mod kills;
mod kinds;
mod leaks;
mod named_secrets;
mod outage;
mod planted;
mod planting;
mod probe_metrics;
mod released;
mod released_names;
mod replicas;
mod restored;
mod schema;
mod secrets;
mod shell;
mod silence;
mod status_page;
mod timeline;
mod twins;
