//! Stops tokio's clock, so that no timeout of the client expires however busy the machine is.

use std::sync::mpsc;

/// Keeps a paused clock from jumping to the next timeout while the test waits for a socket.
pub(crate) struct ClockStop {
    _release: mpsc::Sender<()>,
}

impl ClockStop {
    /// tokio does not advance a paused clock while a blocking task runs.
    pub(crate) fn new() -> Self {
        let (release, released) = mpsc::channel();
        tokio::task::spawn_blocking(move || released.recv());
        Self { _release: release }
    }
}

/// Awaits a request without a timeout, in a test whose clock otherwise runs.
pub(crate) async fn without_timeout<T>(request: impl Future<Output = T>) -> T {
    let _stop = ClockStop::new();
    tokio::time::pause();
    let response = request.await;
    tokio::time::resume();
    response
}
