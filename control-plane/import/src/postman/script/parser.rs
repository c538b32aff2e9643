//! A recursive descent parser for a single JavaScript statement.

use super::syntax::{ChainSegment, Expression, Statement, StatementKind, parse_statements};
use super::tokens::{SpannedToken, Token};
use serde_json::{Map, Value};

/// Maximum nesting depth of brackets.
const MAX_DEPTH: usize = 40;
const COMPARISON_OPERATORS: [&str; 8] = ["===", "!==", "==", "!=", "<", "<=", ">", ">="];

pub(super) struct Parser<'a> {
    pub(super) tokens: &'a [SpannedToken<'a>],
    pub(super) depth: usize,
}

impl<'a> Parser<'a> {
    fn next_token(&mut self) -> Option<&'a Token<'a>> {
        self.tokens.split_off_first().map(|spanned| &spanned.token)
    }

    /// Consumes the next token and returns `true` if it is the given identifier or punctuation.
    fn consume(&mut self, expected: &str) -> bool {
        let is_next = matches!(self.tokens.first().map(|spanned| &spanned.token), Some(Token::Ident(text) | Token::Punct(text)) if *text == expected);
        is_next && self.next_token().is_some()
    }

    /// Consumes tokens up to the matching closing bracket, and returns a parser for the enclosed
    /// tokens. The opening bracket must already have been consumed.
    fn take_bracketed(&mut self) -> Option<Self> {
        let mut open_brackets = 1_usize;
        let end = self.tokens.iter().position(|spanned| {
            open_brackets += usize::from(matches!(spanned.token, Token::Punct("(" | "[" | "{")));
            open_brackets -= usize::from(matches!(spanned.token, Token::Punct(")" | "]" | "}")));
            open_brackets == 0
        })?;
        let inner = Self { tokens: &self.tokens[..end], depth: self.depth + 1 };
        self.tokens = &self.tokens[end + 1..];
        (inner.depth <= MAX_DEPTH).then_some(inner)
    }

    fn parse_block(&mut self) -> Option<Vec<Statement<'a>>> {
        let inner = self.consume("{").then(|| self.take_bracketed())??;
        Some(parse_statements(inner.tokens, inner.depth))
    }

    pub(super) fn parse_statement(&mut self) -> Option<StatementKind<'a>> {
        let is_try = self.consume("try");
        if is_try || (self.consume("if") && self.consume("(") && self.take_bracketed().is_some()) {
            let block = self.parse_block()?;
            self.tokens = if is_try { &[] } else { self.tokens };
            return Some(StatementKind::Conditional(block));
        }

        let _is_declaration = self.consume("var") || self.consume("let") || self.consume("const");
        match self.parse_expression()? {
            Expression::Chain(left) if self.consume("=") => {
                Some(StatementKind::Assignment(left, self.parse_expression()?))
            }
            other => Some(StatementKind::Expression(other)),
        }
    }

    fn parse_expression(&mut self) -> Option<Expression<'a>> {
        let left = self.parse_operand()?;
        match COMPARISON_OPERATORS.into_iter().find(|operator| self.consume(operator)) {
            Some(operator) => {
                Some(Expression::Comparison(operator, Box::new([left, self.parse_operand()?])))
            }
            None => Some(left),
        }
    }

    /// Parses a comma-separated list up to the matching closing bracket.
    fn parse_list<T>(&mut self, parse_item: fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut inner = self.take_bracketed()?;
        let mut items = Vec::new();
        while !inner.tokens.is_empty() {
            items.push(parse_item(&mut inner)?);
            if !inner.consume(",") && !inner.tokens.is_empty() {
                return None;
            }
        }
        Some(items)
    }

    fn parse_literal(&mut self) -> Option<Value> {
        match self.parse_operand()? {
            Expression::Literal(value) => Some(value),
            _ => None,
        }
    }

    fn parse_field(&mut self) -> Option<(String, Value)> {
        let name = match self.next_token()? {
            Token::Ident(name) => (*name).to_owned(),
            Token::Literal(name) => crate::values::to_unquoted_string(name),
            _ => return None,
        };
        Some((name, self.consume(":").then(|| self.parse_literal())??))
    }

    fn parse_operand(&mut self) -> Option<Expression<'a>> {
        Some(match self.next_token()? {
            Token::Literal(value) => Expression::Literal(value.clone()),
            Token::Regex(source, flags) => Expression::Regex(source, flags),
            Token::Ident(keyword @ ("true" | "false" | "null")) => {
                Expression::Literal(keyword.parse().ok()?)
            }
            Token::Punct("-") => match self.next_token()? {
                Token::Literal(Value::Number(number)) => {
                    Expression::Literal(format!("-{number}").parse().ok()?)
                }
                _ => return None,
            },
            Token::Punct("[") => Expression::Literal(self.parse_list(Self::parse_literal)?.into()),
            Token::Punct("{") => {
                Expression::Literal(Map::from_iter(self.parse_list(Self::parse_field)?).into())
            }
            Token::Ident("function") if self.consume("(") && self.consume(")") => {
                Expression::Function(self.parse_block()?)
            }
            Token::Punct("(") if self.consume(")") && self.consume("=>") => {
                match self.tokens.first()?.token {
                    Token::Punct("{") => Expression::Function(self.parse_block()?),
                    _ if self.depth >= MAX_DEPTH => return None,
                    _ => Expression::Function(parse_statements(
                        std::mem::take(&mut self.tokens),
                        self.depth + 1,
                    )),
                }
            }
            Token::Ident(name) => Expression::Chain(self.parse_chain(name)?),
            _ => return None,
        })
    }

    fn parse_chain(&mut self, first_identifier: &'a str) -> Option<Vec<ChainSegment<'a>>> {
        let mut parts = vec![ChainSegment::Name(first_identifier)];
        loop {
            parts.push(if self.consume(".") || self.consume("?.") {
                let Token::Ident(name) = self.next_token()? else { return None };
                ChainSegment::Name(name)
            } else if self.consume("(") {
                ChainSegment::Call(self.parse_list(Self::parse_expression)?)
            } else if self.consume("[") {
                ChainSegment::Index(self.parse_list(Self::parse_expression)?.pop()?)
            } else {
                return Some(parts);
            });
        }
    }
}
