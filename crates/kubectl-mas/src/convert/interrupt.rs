//! Turns the signals that end a program into an error, so that a conversion can clean up.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use signal_hook::{consts, flag};

/// A request to stop. It takes the place of a signal's default action, which would leave temporary files behind.
pub(super) struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    pub(super) fn new() -> io::Result<Self> {
        let is_requested = Arc::default();
        for &signal in consts::TERM_SIGNALS {
            flag::register(signal, Arc::clone(&is_requested))?;
        }
        #[cfg(unix)]
        {
            flag::register(consts::SIGHUP, Arc::clone(&is_requested))?;
            // With a handler, a write beyond the file size limit fails like any other.
            flag::register(consts::SIGXFSZ, Arc::default())?;
        }
        Ok(Self(is_requested))
    }

    pub(super) fn check(&self) -> Result<()> {
        ensure!(
            !self.0.load(Ordering::SeqCst),
            "no file was changed, because the command was interrupted"
        );
        Ok(())
    }
}
