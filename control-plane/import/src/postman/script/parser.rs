//! A recursive descent parser for a single JavaScript statement.

use super::syntax::{Expression, Kind, Part, Statement, statements};
use super::tokens::{Placed, Token};
use serde_json::{Map, Value};

/// Maximum nesting depth of brackets.
const DEPTH: usize = 40;
const COMPARISONS: [&str; 8] = ["===", "!==", "==", "!=", "<", "<=", ">", ">="];

pub(super) struct Parser<'a> {
    pub(super) tokens: &'a [Placed<'a>],
    pub(super) depth: usize,
}

impl<'a> Parser<'a> {
    fn next(&mut self) -> Option<&'a Token<'a>> {
        self.tokens.split_off_first().map(|placed| &placed.token)
    }

    /// Consumes the next token and returns `true` if it is the given identifier or punctuation.
    fn takes(&mut self, word: &str) -> bool {
        let is_next = matches!(self.tokens.first().map(|spanned| &spanned.token), Some(Token::Name(text) | Token::Mark(text)) if *text == word);
        is_next && self.next().is_some()
    }

    /// Consumes tokens up to the matching closing bracket, and returns a parser for the enclosed
    /// tokens. The opening bracket must already have been consumed.
    fn enclosed(&mut self) -> Option<Self> {
        let mut open = 1_usize;
        let end = self.tokens.iter().position(|placed| {
            open += usize::from(matches!(placed.token, Token::Mark("(" | "[" | "{")));
            open -= usize::from(matches!(placed.token, Token::Mark(")" | "]" | "}")));
            open == 0
        })?;
        let inside = Self { tokens: &self.tokens[..end], depth: self.depth + 1 };
        self.tokens = &self.tokens[end + 1..];
        (inside.depth <= DEPTH).then_some(inside)
    }

    fn block(&mut self) -> Option<Vec<Statement<'a>>> {
        let inside = self.takes("{").then(|| self.enclosed())??;
        Some(statements(inside.tokens, inside.depth))
    }

    pub(super) fn statement(&mut self) -> Option<Kind<'a>> {
        let is_try = self.takes("try");
        if is_try || (self.takes("if") && self.takes("(") && self.enclosed().is_some()) {
            let block = self.block()?;
            self.tokens = if is_try { &[] } else { self.tokens };
            return Some(Kind::Conditional(block));
        }

        let _is_declared = self.takes("var") || self.takes("let") || self.takes("const");
        match self.expression()? {
            Expression::Chain(left) if self.takes("=") => {
                Some(Kind::Assignment(left, self.expression()?))
            }
            other => Some(Kind::Expression(other)),
        }
    }

    fn expression(&mut self) -> Option<Expression<'a>> {
        let left = self.operand()?;
        match COMPARISONS.into_iter().find(|mark| self.takes(mark)) {
            Some(mark) => Some(Expression::Comparison(mark, Box::new([left, self.operand()?]))),
            None => Some(left),
        }
    }

    /// Parses a comma-separated list up to the matching closing bracket.
    fn list<T>(&mut self, item: fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let (mut inside, mut items) = (self.enclosed()?, Vec::new());
        while !inside.tokens.is_empty() {
            items.push(item(&mut inside)?);
            if !inside.takes(",") && !inside.tokens.is_empty() {
                return None;
            }
        }
        Some(items)
    }

    fn literal(&mut self) -> Option<Value> {
        match self.operand()? {
            Expression::Literal(value) => Some(value),
            _ => None,
        }
    }

    fn field(&mut self) -> Option<(String, Value)> {
        let name = match self.next()? {
            Token::Name(name) => (*name).to_owned(),
            Token::Literal(name) => crate::values::plain(name),
            _ => return None,
        };
        Some((name, self.takes(":").then(|| self.literal())??))
    }

    fn operand(&mut self) -> Option<Expression<'a>> {
        Some(match self.next()? {
            Token::Literal(value) => Expression::Literal(value.clone()),
            Token::Pattern(source, flags) => Expression::Pattern(source, flags),
            Token::Name(word @ ("true" | "false" | "null")) => {
                Expression::Literal(word.parse().ok()?)
            }
            Token::Mark("-") => match self.next()? {
                Token::Literal(Value::Number(number)) => {
                    Expression::Literal(format!("-{number}").parse().ok()?)
                }
                _ => return None,
            },
            Token::Mark("[") => Expression::Literal(self.list(Self::literal)?.into()),
            Token::Mark("{") => Expression::Literal(Map::from_iter(self.list(Self::field)?).into()),
            Token::Name("function") if self.takes("(") && self.takes(")") => {
                Expression::Function(self.block()?)
            }
            Token::Mark("(") if self.takes(")") && self.takes("=>") => {
                match self.tokens.first()?.token {
                    Token::Mark("{") => Expression::Function(self.block()?),
                    _ if self.depth >= DEPTH => return None,
                    _ => Expression::Function(statements(
                        std::mem::take(&mut self.tokens),
                        self.depth + 1,
                    )),
                }
            }
            Token::Name(name) => Expression::Chain(self.chain(name)?),
            _ => return None,
        })
    }

    fn chain(&mut self, first: &'a str) -> Option<Vec<Part<'a>>> {
        let mut parts = vec![Part::Name(first)];
        loop {
            parts.push(if self.takes(".") || self.takes("?.") {
                let Token::Name(name) = self.next()? else { return None };
                Part::Name(name)
            } else if self.takes("(") {
                Part::Call(self.list(Self::expression)?)
            } else if self.takes("[") {
                Part::Index(self.list(Self::expression)?.pop()?)
            } else {
                return Some(parts);
            });
        }
    }
}
