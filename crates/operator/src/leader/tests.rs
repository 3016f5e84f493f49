//! The elector against the scripted API server, in virtual time.

mod candidate;
mod keeping;
mod processes;
mod properties;
mod replica;
mod taking;
