//! Shows the progress of a replay on standard error.

use std::io::{self, Write};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use crate::text::one_line;

/// Creates a progress bar on standard error. The bar is hidden unless that is a terminal.
pub(super) fn progress(about: &str, length: usize) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg} [{bar:30}] {percent}%").expect("the template is valid");
    let bar = ProgressBar::new(length as u64).with_style(style.progress_chars("=> "));
    bar.with_message(one_line(about)).with_finish(ProgressFinish::AndClear)
}

/// Prints a line. Unlike a bar, it also appears in the log of a pipeline.
pub(super) fn say(text: &str) {
    drop(writeln!(io::stderr(), "{}", one_line(text)));
}
