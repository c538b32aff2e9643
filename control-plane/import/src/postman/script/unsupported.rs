//! Handles statements that can't be converted. A statement that may test the response or change
//! the request pauses the monitor. Other statements only make the values that they set unknown.

use super::ScriptAnalyzer;
use super::effects::{Action, GuardedAction};
use super::statement::TOKEN_COST;
use super::syntax::{Statement, StatementKind};
use super::term::{Term, variable_scope};
use super::tokens::{SpannedToken, Token};
use crate::postman::collection::Phase;
use crate::report::{Effect, Finding};
use serde_json::Value;

/// Words that suggest that a statement tests the response, or runs code that isn't visible.
const TEST_WORDS: &str = "assert eval expect Function should skipRequest tests throw to";
const REQUEST_MUTATORS: &str = "add addHeader addQueryParams append clear insert prepend push remove \
    removeHeader removeQueryParams update upsert upsertHeader";
const VALUE_MUTATORS: &str = "assign delete pop push reverse shift sort splice unshift";
/// Objects and functions that are known not to contain tests.
const BUILT_INS: &str = "console JSON Math Object pm postman setTimeout _";
/// Features that the report names as the cause, in order of preference.
const NAMED_FEATURES: &str = "sendRequest setNextRequest skipRequest eval require CryptoJS xml2Json \
    cheerio cookies iterationData jsonSchema request Date switch while for";

fn find_word(tokens: &[SpannedToken<'_>], words: &'static str) -> Option<&'static str> {
    words.split(' ').find(|word| tokens.iter().any(|token| token.text() == *word))
}

impl ScriptAnalyzer<'_, '_> {
    /// Describes a statement without quoting it, because its strings could be secrets.
    pub(super) fn describe(&self, Statement { tokens, .. }: &Statement<'_>) -> Finding {
        let phase = if self.script.phase == Phase::Test { "test" } else { "pre-request" };
        let feature = find_word(tokens, NAMED_FEATURES)
            .map_or_else(|| "unsupported code".to_owned(), |word| format!("`{word}`"));
        let mut location = format!("line {}", tokens.first().map_or(1, |token| token.line));
        if self.script.is_shared {
            location.extend([" in ", &self.script.owner]);
        }
        let cause = format!("a {phase} script that uses {feature}");
        Finding { detail: Some(location), ..Finding::new(Effect::Paused, &self.entry.label, cause) }
    }

    pub(super) fn report_unsupported(&mut self, statement: &Statement<'_>) {
        if self.is_unreachable() {
            return;
        }
        let finding = self.describe(statement);
        let assignments = find_assignments(statement.tokens);
        let has_word = |words| find_word(statement.tokens, words).is_some();
        let is_pre_request = self.script.phase == Phase::PreRequest;
        // A request that a script sends to obtain a value can be replaced with `--value`.
        let has_unknown_purpose = assignments.iter().any(Option::is_none)
            || (is_pre_request && assignments.is_empty() && has_word("sendRequest"));
        let effect = if has_unknown_purpose || self.affects_check(statement) {
            Some(Effect::Paused)
        } else {
            has_word("sendRequest setNextRequest").then_some(Effect::Omitted)
        };

        self.forget_changed_locals(statement);
        let finding = Finding { effect: effect.unwrap_or(Effect::Omitted), ..finding };
        // Guards are left out once the script is over its limit, because copying them is costly.
        for action in assignments.into_iter().flatten().chain(effect.map(|_| Action::Unsupported)) {
            let guards = self
                .charge(TOKEN_COST * self.guards.len())
                .map(|()| self.guards.clone())
                .unwrap_or_default();
            self.actions.push(GuardedAction { guards, action, finding: finding.clone() });
        }
    }

    fn affects_check(&mut self, Statement { tokens, kind }: &Statement<'_>) -> bool {
        let has_word = |words| find_word(tokens, words).is_some();
        let uses_pm = |member: &str| {
            tokens.windows(3).any(|window| window[0].text() == "pm" && window[2].text() == member)
        };
        let first_word = tokens.first().map_or("", SpannedToken::text);
        let is_call = matches!(kind, StatementKind::Expression(_))
            && has_word("(")
            && !BUILT_INS.split(' ').any(|name| name == first_word);
        let calls_unknown_code = is_call
            && self.local(first_word).is_none_or(|local| local.value.is_none())
            && !has_word("console push");
        let is_jump = ["return", "break", "continue"].contains(&first_word);
        let is_assignment = !matches!(kind, StatementKind::Declarations(_)) && has_word("= +=");
        let changes_request = self.script.phase == Phase::PreRequest
            && uses_pm("request")
            && (is_assignment || has_word(REQUEST_MUTATORS));
        let uses_helper = tokens.iter().any(|token| self.helpers.contains(token.text()));
        let affects_check = has_word(TEST_WORDS)
            || uses_pm("test")
            || calls_unknown_code
            || is_jump
            || changes_request
            || uses_helper;

        // A definition has no effect until it is used.
        let start: Vec<&str> = tokens.iter().take(4).map(SpannedToken::text).collect();
        if let ["const" | "let" | "var", name, "=", "{" | "function"] = start[..]
            && affects_check
        {
            self.helpers.insert(name.to_owned());
            return false;
        }
        affects_check
    }

    fn forget_changed_locals(&mut self, Statement { tokens, kind }: &Statement<'_>) {
        let mutates = find_word(tokens, VALUE_MUTATORS).is_some();
        let is_declaration = matches!(kind, StatementKind::Declarations(_));
        for (index, token) in tokens.iter().enumerate() {
            let Some(local) = self.local(token.text()) else { continue };
            let next = tokens.get(index + 1).map_or("", SpannedToken::text);
            let is_assigned = ["=", "+=", "-=", "++", "--"].contains(&next)
                || (index == 0 && matches!(kind, StatementKind::Assignment(..)));
            let is_accumulator = !is_declaration && matches!(local.value, Some(Term::Literal(_)));
            if mutates || is_assigned || is_accumulator {
                local.value = None;
            }
        }
    }
}

/// Returns an action for each variable that the tokens set, or `None` if its name is computed.
fn find_assignments(tokens: &[SpannedToken<'_>]) -> Vec<Option<Action>> {
    let to_action = |window: &[SpannedToken<'_>]| {
        let scope = match [0, 2, 3].map(|offset| window[offset].text()) {
            [store, "set", "("] => variable_scope(store)?,
            ["postman", setter, "("] if setter.starts_with("set") => variable_scope(setter)?,
            _ => return None,
        };
        Some(match (&window[4].token, window[5].text()) {
            (Token::Literal(Value::String(name)), ",") => {
                Some(Action::Set { scope, name: name.clone(), value: None })
            }
            _ => None,
        })
    };
    tokens.windows(6).filter_map(to_action).collect()
}
