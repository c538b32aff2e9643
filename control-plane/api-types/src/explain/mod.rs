//! Explanations of alerting decisions.

mod checks;
mod incident;
mod monitor;
mod notifications;

pub use checks::*;
pub use incident::*;
pub use monitor::*;
pub use notifications::*;
