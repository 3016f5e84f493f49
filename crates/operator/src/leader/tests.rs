//! Tests of leader election against the scripted API server, in virtual time.

mod acquisition;
mod candidate;
mod processes;
mod properties;
mod renewal;
mod replica;
