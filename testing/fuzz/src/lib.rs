//! Fuzz targets for HyperVerge's parsers of untrusted input from check targets, agents and users.
//! Any panic is a bug.
//!
//! Start with `targets`, which collects the targets from each module. `server` provides the mock
//! server for the network protocol targets.
//!
//! `make campaign NAME=fuzz` runs each target under libFuzzer. Add every crashing input to its
//! target's seeds, so that `make test` runs it as a regression test.

mod batches;
mod certificates;
mod datagrams;
mod dialogues;
mod expansions;
mod imports;
mod server;
mod web;

/// Feeds one input to a parser and returns whether the parser accepted it.
pub type FuzzFn = Box<dyn Fn(&[u8]) -> bool>;

/// A fuzz target for one parser.
pub struct Target {
    pub name: &'static str,
    /// The initial corpus. The parser must accept the first seed.
    pub seeds: Vec<Vec<u8>>,
    pub run: FuzzFn,
}

impl std::fmt::Debug for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

pub fn targets() -> Vec<Target> {
    let other_targets = vec![batches::target(), certificates::target()];
    [
        dialogues::targets(),
        web::targets(),
        datagrams::targets(),
        imports::targets(),
        expansions::targets(),
        other_targets,
    ]
    .into_iter()
    .flatten()
    .collect()
}
