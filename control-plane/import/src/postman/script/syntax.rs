//! Parses the subset of JavaScript used in typical Postman tests. Unsupported statements are
//! skipped entirely.

use super::parser::Parser;
use super::tokens::{Placed, Token};
use serde_json::Value;

#[derive(Debug)]
pub(super) struct Statement<'a> {
    pub(super) tokens: &'a [Placed<'a>],
    pub(super) kind: Kind<'a>,
}

#[derive(Debug)]
pub(super) enum Kind<'a> {
    Expression(Expression<'a>),
    /// An assignment or a variable declaration.
    Assignment(Vec<Part<'a>>, Expression<'a>),
    /// The body of a `try`, or of an `if` that has no `else`.
    Conditional(Vec<Statement<'a>>),
    Other,
}

#[derive(Debug)]
pub(super) enum Expression<'a> {
    Literal(Value),
    Pattern(&'a str, &'a str),
    /// A chain of member accesses, calls and indexing, such as `pm.response.json().items[0]`.
    Chain(Vec<Part<'a>>),
    Comparison(&'a str, Box<[Self; 2]>),
    /// A function without parameters.
    Function(Vec<Statement<'a>>),
}

#[derive(Debug)]
pub(super) enum Part<'a> {
    Name(&'a str),
    Index(Expression<'a>),
    Call(Vec<Expression<'a>>),
}

pub(super) fn statements<'a>(mut tokens: &'a [Placed<'a>], depth: usize) -> Vec<Statement<'a>> {
    let mut all = Vec::new();
    while !tokens.is_empty() {
        let (own, rest) = tokens.split_at(statement_length(tokens));
        let own = own
            .split_last()
            .filter(|(last, _)| last.token == Token::Mark(";"))
            .map_or(own, |(_, it)| it);

        let mut parser = Parser { tokens: own, depth };
        let kind = parser.statement().filter(|_| parser.tokens.is_empty()).unwrap_or(Kind::Other);
        if !own.is_empty() {
            all.push(Statement { tokens: own, kind });
        }
        tokens = rest;
    }
    all
}

/// Returns the number of tokens in the first statement.
///
/// A statement ends at a semicolon, or when a complete value is followed by a line that starts with
/// an identifier.
fn statement_length(tokens: &[Placed<'_>]) -> usize {
    let mut open = 0_usize;
    for (at, Placed { token, line, .. }) in tokens.iter().enumerate() {
        match token {
            Token::Mark("(" | "[" | "{") => open += 1,
            Token::Mark(")" | "]" | "}") => open = open.saturating_sub(1),
            Token::Mark(";") if open == 0 => return at + 1,
            _ => {}
        }

        let is_whole = !matches!(token, Token::Mark(mark) if !matches!(*mark, ")" | "]" | "}"));
        let begins = |next: &Placed<'_>| matches!(next.token, Token::Name(name) if !matches!(name, "else" | "catch" | "finally"));
        let is_head = *token == Token::Mark(")")
            && matches!(tokens[0].token, Token::Name("if" | "for" | "while"));
        if open == 0
            && is_whole
            && !is_head
            && tokens.get(at + 1).is_some_and(|next| {
                (next.line > *line || *token == Token::Mark("}")) && begins(next)
            })
        {
            return at + 1;
        }
    }
    tokens.len()
}
