//! The operator under the rights of `config/rbac`, and its test environment, as the other suite has them.

#[path = "../apiserver/granted.rs"]
mod granted;
#[path = "../apiserver/operator.rs"]
pub(crate) mod operator;
#[path = "../apiserver/shared.rs"]
pub(crate) mod shared;
#[path = "../apiserver/test_env.rs"]
pub(crate) mod test_env;
