//! VerneMQ from outside: starts nodes of `tools/vernemq-double`, talks to them, and reads the calls that were recorded.

mod broker;
pub mod clients;
mod nodes;
mod reading;
pub mod release;

pub use broker::{Answer, Broker, Inside, InsideQueue, TEST};
pub use nodes::{Nodes, NodesError};
pub use reading::reading;
