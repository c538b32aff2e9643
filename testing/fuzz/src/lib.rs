//! Feeds made-up bytes to our own parsers of what targets, agents and editors send. A panic is a finding.
//!
//! `make campaign NAME=fuzz` runs each target under libFuzzer. Add each finding to the seeds of its
//! target, because `make test` runs all seeds.

mod batches;
mod certificates;
mod datagrams;
mod dialogues;
mod expansions;
mod imports;
mod server;
mod web;

/// Gives one input to a parser, and returns whether the parser accepted it.
pub type Run = Box<dyn Fn(&[u8]) -> bool>;

/// One parser.
pub struct Target {
    pub name: &'static str,
    /// The parser accepts the first one.
    pub seeds: Vec<Vec<u8>>,
    pub run: Run,
}

impl std::fmt::Debug for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

pub fn targets() -> Vec<Target> {
    let others = vec![batches::target(), certificates::target()];
    [
        dialogues::targets(),
        web::targets(),
        datagrams::targets(),
        imports::targets(),
        expansions::targets(),
        others,
    ]
    .into_iter()
    .flatten()
    .collect()
}
