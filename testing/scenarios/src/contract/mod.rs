//! Describes the public CLI and API surface in a form that can be compared between versions.

mod command_line;
mod command_list;
mod openapi;
mod schema;

pub use command_line::describe_cli;
pub use command_list::{COMMANDS_PAGE, render_commands_page};
pub use openapi::breaking_changes;
