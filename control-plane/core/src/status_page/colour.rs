//! A status page's brand colour, and shades of it with enough contrast for text.

use std::fmt;

/// Minimum contrast ratio for text, slightly above the 4.5 that WCAG requires.
const CONTRAST: f64 = 4.6;
/// Number of shades to try between a colour and black or white.
const SHADES: u32 = 50;

/// An RGB colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Colour(pub [u8; 3]);

impl Colour {
    /// Parses a hex colour such as `#0a7c5a` or `#0a5`. The `#` is optional.
    pub fn read(text: &str) -> Option<Self> {
        let digits = text.trim().trim_start_matches('#').chars();
        let digits: Vec<u8> =
            digits.map(|c| u8::try_from(c.to_digit(16)?).ok()).collect::<Option<_>>()?;
        match digits.len() {
            3 => Some(Self([0, 1, 2].map(|at| digits[at] * 17))),
            6 => Some(Self([0, 2, 4].map(|at| digits[at] * 16 + digits[at + 1]))),
            _ => None,
        }
    }

    /// Returns the closest shade of this colour that is readable on `background`.
    pub fn readable_on(self, ground: Self) -> Self {
        let extreme: u8 = if ground.luminance() > 0.5 { 0 } else { 255 };
        let shade = |step: u32| {
            let mix =
                |own: u8| (u32::from(own) * (SHADES - step) + u32::from(extreme) * step) / SHADES;
            Self(self.0.map(|own| u8::try_from(mix(own)).unwrap_or(extreme)))
        };
        (0..SHADES)
            .map(shade)
            .find(|one| one.contrast(ground) >= CONTRAST)
            .unwrap_or(Self([extreme; 3]))
    }

    fn contrast(self, other: Self) -> f64 {
        let ratio = (self.luminance() + 0.05) / (other.luminance() + 0.05);
        ratio.max(ratio.recip())
    }

    /// Returns the relative luminance, as defined by WCAG 2.
    fn luminance(self) -> f64 {
        let [red, green, blue] = self.0.map(|value| match f64::from(value) / 255.0 {
            share if share <= 0.04045 => share / 12.92,
            share => ((share + 0.055) / 1.055).powf(2.4),
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }
}

impl fmt::Display for Colour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [red, green, blue] = self.0;
        write!(f, "#{red:02x}{green:02x}{blue:02x}")
    }
}
