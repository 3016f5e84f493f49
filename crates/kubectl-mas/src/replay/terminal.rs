//! A replay on a terminal: how far it is, and its outcome.

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use super::tell::Block;
use crate::text::{columns, one_line};

/// On standard error, if that is a terminal.
pub(super) fn progress(about: &str, length: usize) -> ProgressBar {
    let style = ProgressStyle::with_template("{msg} [{bar:30}] {percent}%").expect("the template is valid");
    let bar = ProgressBar::new(length as u64).with_style(style.progress_chars("=> "));
    bar.with_message(one_line(about)).with_finish(ProgressFinish::AndClear)
}

pub(super) fn text(blocks: &[Block]) -> String {
    let wrapped = |text: &str, first: &str, next: &str| {
        let options = textwrap::Options::new(110)
            .initial_indent(first)
            .subsequent_indent(next)
            .break_words(false);
        textwrap::fill(
            &one_line(text),
            options.word_splitter(textwrap::WordSplitter::NoHyphenation),
        ) + "\n"
    };
    let lines = |block: &Block| match block {
        Block::Conclusion(text) => wrapped(text, "", ""),
        Block::Plot => String::new(),
        Block::Heading(heading) => format!("\n{heading}:\n"),
        Block::Text(text) => format!("\n{}", wrapped(text, "", "")),
        Block::Table(rows) => {
            let mut rows = rows.clone();
            rows[0].iter_mut().for_each(|title| title.make_ascii_uppercase());
            format!("\n{}", columns(&rows))
        }
        Block::Command(command) => format!("   {}\n", command.replace(char::is_control, " ")),
        Block::List(items) => items.iter().map(|item| wrapped(item, "- ", "  ")).collect(),
    };
    blocks.iter().map(lines).collect()
}
