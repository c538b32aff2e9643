//! Parses the subset of JavaScript used in typical Postman tests. Unsupported statements are
//! skipped entirely.

use super::parser::Parser;
use super::tokens::{SpannedToken, Token};
use serde_json::Value;

#[derive(Debug)]
pub(super) struct Statement<'a> {
    pub(super) tokens: &'a [SpannedToken<'a>],
    pub(super) kind: StatementKind<'a>,
}

#[derive(Debug)]
pub(super) enum StatementKind<'a> {
    Expression(Expression<'a>),
    /// An assignment or a variable declaration.
    Assignment(Vec<ChainSegment<'a>>, Expression<'a>),
    /// The body of a `try`, or of an `if` that has no `else`.
    Conditional(Vec<Statement<'a>>),
    Unsupported,
}

#[derive(Debug)]
pub(super) enum Expression<'a> {
    Literal(Value),
    Regex(&'a str, &'a str),
    /// A chain of member accesses, calls and indexing, such as `pm.response.json().items[0]`.
    Chain(Vec<ChainSegment<'a>>),
    Comparison(&'a str, Box<[Self; 2]>),
    /// A function without parameters.
    Function(Vec<Statement<'a>>),
}

#[derive(Debug)]
pub(super) enum ChainSegment<'a> {
    Name(&'a str),
    Index(Expression<'a>),
    Call(Vec<Expression<'a>>),
}

pub(super) fn parse_statements<'a>(
    mut tokens: &'a [SpannedToken<'a>],
    depth: usize,
) -> Vec<Statement<'a>> {
    let mut statements = Vec::new();
    while !tokens.is_empty() {
        let (statement_tokens, rest) = tokens.split_at(statement_length(tokens));
        let statement_tokens = statement_tokens
            .split_last()
            .filter(|(last, _)| last.token == Token::Punct(";"))
            .map_or(statement_tokens, |(_, without_semicolon)| without_semicolon);

        let mut parser = Parser { tokens: statement_tokens, depth };
        let kind = parser
            .parse_statement()
            .filter(|_| parser.tokens.is_empty())
            .unwrap_or(StatementKind::Unsupported);
        if !statement_tokens.is_empty() {
            statements.push(Statement { tokens: statement_tokens, kind });
        }
        tokens = rest;
    }
    statements
}

/// Returns the number of tokens in the first statement.
///
/// A statement ends at a semicolon, or when a complete value is followed by a line that starts with
/// an identifier.
fn statement_length(tokens: &[SpannedToken<'_>]) -> usize {
    let mut open_brackets = 0_usize;
    for (index, SpannedToken { token, line, .. }) in tokens.iter().enumerate() {
        match token {
            Token::Punct("(" | "[" | "{") => open_brackets += 1,
            Token::Punct(")" | "]" | "}") => open_brackets = open_brackets.saturating_sub(1),
            Token::Punct(";") if open_brackets == 0 => return index + 1,
            _ => {}
        }

        let ends_value =
            !matches!(token, Token::Punct(punct) if !matches!(*punct, ")" | "]" | "}"));
        let starts_statement = |next: &SpannedToken<'_>| matches!(next.token, Token::Ident(name) if !matches!(name, "else" | "catch" | "finally"));
        let ends_condition = *token == Token::Punct(")")
            && matches!(tokens[0].token, Token::Ident("if" | "for" | "while"));
        if open_brackets == 0
            && ends_value
            && !ends_condition
            && tokens.get(index + 1).is_some_and(|next| {
                (next.line > *line || *token == Token::Punct("}")) && starts_statement(next)
            })
        {
            return index + 1;
        }
    }
    tokens.len()
}
