//! What the tests of several folders share.

pub(crate) mod app;
pub(crate) mod back_ends;
pub(crate) mod checked;
pub(crate) mod editor;
pub(crate) mod fixture;
mod past;
pub(crate) mod python;
pub(crate) mod receiver;
pub(crate) mod remains;
pub(crate) mod scene;
