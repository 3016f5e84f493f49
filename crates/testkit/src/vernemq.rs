//! VerneMQ from outside: starts nodes of `crates/vernemq-double`, talks to them, and reads the calls that were recorded.

mod broker;
mod nodes;
mod reading;

pub use broker::{Answer, Broker, Inside, InsideQueue, TEST};
pub use nodes::{Nodes, NodesError};
pub use reading::reading;
