//! `make test-shared`: the manifests and load traces of others, which are in `../shared`.

mod hpas;
mod manifests;
mod traces;
