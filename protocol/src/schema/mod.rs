//! Contracts: a JSON Schema that an answer must satisfy.
//!
//! The crate `boon` validates. It has no limit for its work, so `work.rs` counts the steps first.

mod keywords;
mod message;
mod patterns;
mod rounding;
mod work;

use crate::failure::Observed;
use crate::limits::{SCHEMA_BYTES, SCHEMA_STEPS};
use boon::{CompileError, Compiler, SchemaIndex, Schemas, SchemeUrlLoader};
pub(crate) use keywords::unknown_keywords;
pub use patterns::is_pattern;
use serde_json::Value;
use work::{Bound, Graph};

/// Nothing is loaded from there. The compiler only needs a name.
const LOCATION: &str = "urn:hyperverge:schema";
/// Characters of a part of the schema in a refusal.
const SHOWN_CHARS: usize = 120;

/// `true` at the root of a schema makes `format` a rule. Since draft 2019-09, it is only a note.
pub const CHECK_FORMATS: &str = "x-check-formats";

pub(crate) fn checks_formats(source: &Value) -> bool {
    source[CHECK_FORMATS] == true
}

/// Why a schema is refused. The text continues a sentence that begins with the field's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SchemaRule {
    #[error("must be a JSON Schema, written as an object")]
    NotAnObject,
    #[error("must be at most {SCHEMA_BYTES} bytes as JSON")]
    TooLarge,
    #[error("must only refer to its own parts, as in `#/$defs/order`, but has `{0}`")]
    Reference(String),
    #[error("must not use `{0}`")]
    Keyword(&'static str),
    #[error("must not have `$id` below its root if it uses `$ref`")]
    InnerId,
    #[error("must have patterns without look-around, back references and huge repetitions: `{0}`")]
    Pattern(String),
    #[error("must be simpler: its references form a loop, or multiply the rules for one value")]
    TooMuchWork,
    #[error("must be a JSON Schema: {0}")]
    Invalid(String),
}

/// A compiled schema.
pub struct Schema {
    compiled: Schemas,
    root: SchemaIndex,
    graph: Graph,
    bound: Option<Bound>,
}

impl std::fmt::Debug for Schema {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Schema")
    }
}

impl Schema {
    /// Compiles `source`. Without `$schema`, it is of draft 2020-12.
    pub fn compile(source: &Value) -> Result<Self, SchemaRule> {
        if !source.is_object() {
            return Err(SchemaRule::NotAnObject);
        }
        if source.to_string().len() > SCHEMA_BYTES {
            return Err(SchemaRule::TooLarge);
        }
        let graph = Graph::new(source)?;
        let (mut compiler, mut compiled) = (Compiler::new(), Schemas::new());
        // The default loader reads files.
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        if checks_formats(source) {
            compiler.enable_format_assertions();
        }
        let root = stacker::grow(work::STACK_BYTES, || {
            compiler.add_resource(LOCATION, source.clone()).map_err(invalid)?;
            compiler.compile(LOCATION, &mut compiled).map_err(invalid)
        })?;
        Ok(Self { compiled, root, bound: graph.bound(), graph })
    }

    /// Checks `answer`. The message names the path and the rule, never the value.
    pub fn judge(&self, answer: &Value) -> Result<(), String> {
        self.judge_parsed(answer, usize::MAX, SCHEMA_STEPS)
    }

    /// Like [`Self::judge`], within `steps`, for an answer whose text has at most `bytes`. A short
    /// one is faster.
    pub fn judge_parsed(&self, answer: &Value, bytes: usize, steps: u64) -> Result<(), String> {
        self.verify(answer, bytes, steps).map_err(|violation| violation.to_string())
    }

    /// Like [`Self::judge_parsed`], but returns a structured error.
    pub fn verify(&self, answer: &Value, bytes: usize, steps: u64) -> Result<(), Observed> {
        let depth = self.bound.and_then(|bound| bound.depth_for(bytes));
        let Some(depth) = depth.or_else(|| self.graph.depth_of(answer, steps)) else {
            let problem = format!("is too large for the schema: given up after {steps} steps");
            return Err(Observed::SchemaViolation { problem });
        };
        stacker::maybe_grow(depth * work::FRAME_BYTES, work::STACK_BYTES, || {
            match self.compiled.validate(answer, self.root) {
                Err(error) if !rounding::explains(&error) => {
                    let problem = format!("breaks the schema: {}", message::of(&error));
                    Err(Observed::SchemaViolation { problem })
                }
                _ => Ok(()),
            }
        })
    }
}

fn invalid(error: CompileError) -> SchemaRule {
    SchemaRule::Invalid(match &error {
        CompileError::ValidationError { src, .. } => message::of(src),
        CompileError::UnsupportedUrlScheme { .. } | CompileError::UnsupportedDraft { .. } => {
            "`$schema` must name draft 4, 6, 7, 2019-09 or 2020-12".to_owned()
        }
        _ => crate::redaction::excerpt(&error.to_string(), SHOWN_CHARS),
    })
}
