//! Test support for VerneMQ: starts simulated (`tools/vernemq-double`) or real nodes, calls them, and interprets
//! recorded calls.

mod broker;
pub mod clients;
mod nodes;
pub mod paho;
mod reading;
pub mod release;

pub use broker::{Answer, Broker, Inside, InsideQueue, TEST};
pub use nodes::{Nodes, NodesError};
pub use reading::reading;
