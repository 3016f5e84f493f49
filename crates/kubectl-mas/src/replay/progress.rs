//! Progress bars for the slow steps of a replay.

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use crate::text::one_line;

/// Creates a progress bar on standard error. The bar is hidden unless that is a terminal.
pub(super) fn progress(about: &str, length: usize) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg} [{bar:30}] {percent}%").expect("the template is valid");
    let bar = ProgressBar::new(length as u64).with_style(style.progress_chars("=> "));
    bar.with_message(one_line(about)).with_finish(ProgressFinish::AndClear)
}
