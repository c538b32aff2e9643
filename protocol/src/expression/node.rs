//! The compiled expression tree, with names resolved and patterns compiled.

use super::fact::Fact;
use crate::pattern::Pattern;

#[derive(Debug)]
pub(super) enum Node {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Double(f64),
    Text(String),
    Fact(Fact),
    /// A loop variable, with its index in the scope stack and its name.
    Variable(usize, String),
    List(Vec<Self>),
    Map(Vec<(Self, Self)>),
    Field(Box<Self>, String),
    Index(Box<[Self; 2]>),
    Has(Box<Self>, String),
    HasFact(Fact),
    Not(Box<Self>),
    Negate(Box<Self>),
    And(Box<[Self; 2]>),
    Or(Box<[Self; 2]>),
    /// A ternary expression: `[condition, then, else]`.
    If(Box<[Self; 3]>),
    Binary(Operator, Box<[Self; 2]>),
    Call(Function, Vec<Self>),
    Matches(Box<Self>, Box<Pattern>),
    Extract(Box<Self>, Box<Pattern>),
    Loop(LoopKind, Box<LoopNode>),
}

impl Node {
    /// Returns a literal's type name, as given by [`super::value::Value::type_name`].
    pub(super) fn literal_type_name(&self) -> Option<&'static str> {
        match self {
            Self::Bool(_) => Some("a boolean"),
            Self::Int(_) | Self::Uint(_) | Self::Double(_) => Some("a number"),
            Self::Text(_) => Some("a string"),
            _ => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct LoopNode {
    pub(super) collection: Node,
    /// The predicate applied to each element. `None` for the two-argument form of `map`.
    pub(super) predicate: Option<Node>,
    /// The expression that `map` applies to each element.
    pub(super) transform: Option<Node>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LoopKind {
    All,
    Exists,
    ExistsOne,
    Filter,
    Map,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
}

impl Operator {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Add => "+",
            Self::Subtract => "-",
            Self::Multiply => "*",
            Self::Divide => "/",
            Self::Modulo => "%",
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Greater => ">",
            Self::GreaterOrEqual => ">=",
            Self::In => "in",
        }
    }

    /// Returns `true` for equality and ordering operators, whose operands should have the same
    /// type.
    pub(super) fn is_comparison(self) -> bool {
        self.returns_bool() && self != Self::In
    }

    /// Returns `true` if the operator produces a boolean.
    pub(super) fn returns_bool(self) -> bool {
        !matches!(self, Self::Add | Self::Subtract | Self::Multiply | Self::Divide | Self::Modulo)
    }
}

/// A built-in function. `matches`, `extract` and loops have dedicated node types instead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Function {
    Contains,
    StartsWith,
    EndsWith,
    LowerAscii,
    UpperAscii,
    Trim,
    Size,
    Int,
    Uint,
    Double,
    ToString,
    Split,
    Substring,
    IndexOf,
    Replace,
    Timestamp,
    Duration,
}

/// Function signatures as `(function, name, is_method, arity)`. For a method, `x.f(…)`, the arity
/// includes the receiver `x`.
pub(super) const FUNCTIONS: [(Function, &str, bool, usize); 19] = [
    (Function::Contains, "contains", true, 2),
    (Function::StartsWith, "startsWith", true, 2),
    (Function::EndsWith, "endsWith", true, 2),
    (Function::LowerAscii, "lowerAscii", true, 1),
    (Function::UpperAscii, "upperAscii", true, 1),
    (Function::Trim, "trim", true, 1),
    (Function::Size, "size", true, 1),
    (Function::Size, "size", false, 1),
    (Function::Int, "int", false, 1),
    (Function::Uint, "uint", false, 1),
    (Function::Double, "double", false, 1),
    (Function::ToString, "string", false, 1),
    (Function::Split, "split", true, 2),
    (Function::Substring, "substring", true, 2),
    (Function::Substring, "substring", true, 3),
    (Function::IndexOf, "indexOf", true, 2),
    (Function::Replace, "replace", true, 3),
    (Function::Timestamp, "timestamp", false, 1),
    (Function::Duration, "duration", false, 1),
];

impl Function {
    pub(super) fn as_str(self) -> &'static str {
        FUNCTIONS.iter().find(|(function, ..)| *function == self).map_or("", |(_, name, ..)| name)
    }
}

impl Node {
    /// Formats the node as a path with fields and indices, as written in the source. Other
    /// subexpressions are shown as `…`.
    pub(super) fn path(&self) -> String {
        match self {
            Self::Fact(fact) => fact.name().to_owned(),
            Self::Variable(_, name) => name.clone(),
            Self::Field(object, field) => format!("{}.{field}", object.path()),
            Self::Index(pair) => match &pair[1] {
                Self::Text(key) => format!("{}[{key:?}]", pair[0].path()),
                Self::Int(index) => format!("{}[{index}]", pair[0].path()),
                other => format!("{}[{}]", pair[0].path(), other.path()),
            },
            Self::Call(function, _) => format!("{}(\u{2026})", function.as_str()),
            _ => "\u{2026}".to_owned(),
        }
    }

    /// Returns the built-in variable at the start of this path, or `None` if the path contains a
    /// computed index.
    pub(super) fn static_path_root(&self) -> Option<Fact> {
        match self {
            Self::Fact(fact) => Some(*fact),
            Self::Field(object, _) => object.static_path_root(),
            Self::Index(pair) => match pair[1] {
                Self::Text(_) | Self::Int(_) => pair[0].static_path_root(),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns `false` if the node can never evaluate to a boolean.
    pub(super) fn may_be_bool(&self) -> bool {
        match self {
            Self::Null
            | Self::Int(_)
            | Self::Uint(_)
            | Self::Double(_)
            | Self::Text(_)
            | Self::List(_)
            | Self::Map(_)
            | Self::Negate(_)
            | Self::Extract(..) => false,
            Self::Call(function, _) => {
                matches!(function, Function::Contains | Function::StartsWith | Function::EndsWith)
            }
            Self::Fact(fact) => !matches!(fact.static_type(), super::fact::StaticType::NonBool),
            Self::Binary(operator, _) => operator.returns_bool(),
            Self::If(parts) => parts[1].may_be_bool() && parts[2].may_be_bool(),
            Self::Loop(kind, _) => !matches!(kind, LoopKind::Map | LoopKind::Filter),
            _ => true,
        }
    }

    /// Returns the node's direct children.
    pub(super) fn children(&self) -> Vec<&Self> {
        match self {
            Self::List(nodes) | Self::Call(_, nodes) => nodes.iter().collect(),
            Self::Map(entries) => entries.iter().flat_map(|(key, value)| [key, value]).collect(),
            Self::Field(node, _)
            | Self::Has(node, _)
            | Self::Not(node)
            | Self::Negate(node)
            | Self::Matches(node, _)
            | Self::Extract(node, _) => vec![node],
            Self::Index(pair) | Self::And(pair) | Self::Or(pair) | Self::Binary(_, pair) => {
                pair.iter().collect()
            }
            Self::If(parts) => parts.iter().collect(),
            Self::Loop(_, loop_node) => {
                let LoopNode { collection, predicate, transform } = &**loop_node;
                [Some(collection), predicate.as_ref(), transform.as_ref()]
                    .into_iter()
                    .flatten()
                    .collect()
            }
            _ => Vec::new(),
        }
    }
}
