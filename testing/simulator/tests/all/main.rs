//! The tests of the simulator, and of the product in it.
//!
//! They are one program, because each further program is linked again after every change.

mod command;
mod notifications;
mod notified;
mod rewording;
mod scenarios;
mod seeds;
mod strict;
