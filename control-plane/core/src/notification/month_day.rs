//! Days of the month on which a recurring maintenance window can start.

use super::repeat::Day;
use jiff::civil::Date;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::fmt;

const ORDINALS: [(i8, &str); 4] = [(1, "first"), (2, "second"), (3, "third"), (4, "fourth")];
const LAST_DAY: i8 = 31;
const INVALID_DAY_MESSAGE: &str = "must be a day from 1 to 31, `last day`, or a weekday after first, second, \
    third, fourth or last, such as `first sunday`";

/// A day that occurs exactly once in every month.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MonthDay {
    /// A day number from 1 to 31. Shorter months use their last day instead.
    Number(i8),
    /// The first, second, third or fourth occurrence of a weekday.
    Nth(i8, Day),
    Last(Day),
}

impl MonthDay {
    pub(super) fn matches(self, date: Date) -> bool {
        match self {
            Self::Number(number) => date.day() == number.min(date.days_in_month()),
            Self::Nth(week, day) => Day::from_date(date) == day && (date.day() + 6) / 7 == week,
            Self::Last(day) => Day::from_date(date) == day && date.day() + 7 > date.days_in_month(),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let text = text.to_lowercase().replace('_', " ");
        let parse_ordinal = |word: &str| {
            let named_ordinal =
                ORDINALS.iter().find(|(_, name)| *name == word).map(|(week, _)| *week);
            let digits =
                ["st", "nd", "rd", "th", "."].iter().find_map(|suffix| word.strip_suffix(suffix));
            named_ordinal.or(digits.unwrap_or(word).parse().ok())
        };

        match text.split_whitespace().collect::<Vec<_>>()[..] {
            ["last"] | ["last", "day"] => Some(Self::Number(LAST_DAY)),
            ["last", day] => day.parse().ok().map(Self::Last),
            [day] | [day, "day"] | ["day", day] => {
                parse_ordinal(day).filter(|day| (1..=LAST_DAY).contains(day)).map(Self::Number)
            }
            [week, day] => Some(Self::Nth(
                parse_ordinal(week).filter(|week| (1..=4).contains(week))?,
                day.parse().ok()?,
            )),
            _ => None,
        }
    }
}

impl fmt::Display for MonthDay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(LAST_DAY) => f.write_str("last day"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Nth(week, day) => {
                let (_, name) =
                    ORDINALS.iter().find(|(ordinal, _)| ordinal == week).ok_or(fmt::Error)?;
                write!(f, "{name} {day}")
            }
            Self::Last(day) => write!(f, "last {day}"),
        }
    }
}

impl Serialize for MonthDay {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for MonthDay {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let day = match Value::deserialize(deserializer)? {
            Value::String(text) => Self::parse(&text),
            number => Self::parse(&number.to_string()),
        };
        day.ok_or_else(|| serde::de::Error::custom(INVALID_DAY_MESSAGE))
    }
}
