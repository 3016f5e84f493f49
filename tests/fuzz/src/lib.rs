//! Fuzz targets. Each is a function that takes bytes, runs one parser, and panics if an invariant is violated.
//!
//! There are two runners. `tests/corpus.rs` runs on stable Rust as part of `make test`, with every file in `corpus/`
//! and mutations of it (`MUTATIONS=100000 cargo test --package fuzz` tries more). `libfuzzer/` is coverage-guided and
//! runs until it is stopped (`make fuzz TARGET=quantity`).
//!
//! When you fix a bug, add its input to `corpus/<target>/` under a descriptive name.
//!
//! Numbers such as R2 refer to the rules in `docs/reference/rules.md`.

#![expect(clippy::missing_panics_doc, reason = "fuzz targets report violations by panicking")]

pub mod answer;
pub mod duration;
pub mod history;
pub mod object;
pub mod profile;
pub mod quantity;
pub mod query;

/// One fuzz target.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// The name of the target and of its directory in `corpus/`.
    pub name: &'static str,
    /// The function that checks one input.
    pub run: fn(&[u8]),
}

/// All fuzz targets.
pub const TARGETS: [Target; 7] = [
    Target {
        name: "quantity",
        run: quantity::run,
    },
    Target {
        name: "query",
        run: query::run,
    },
    Target {
        name: "duration",
        run: duration::run,
    },
    Target {
        name: "answer",
        run: answer::run,
    },
    Target {
        name: "history",
        run: history::run,
    },
    Target {
        name: "object",
        run: object::run,
    },
    Target {
        name: "profile",
        run: profile::run,
    },
];
