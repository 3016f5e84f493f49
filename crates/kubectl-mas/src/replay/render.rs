//! Turns the outcome of a replay into text, tables, plots and HTML.

pub(super) mod conclusion;
pub(super) mod page;
pub(super) mod plot;
pub(super) mod summary;
pub(super) mod terminal;
