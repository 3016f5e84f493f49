//! Renders the summary of a replay for a terminal.

use super::summary::Block;
use crate::text::{columns, one_line};

pub(crate) fn text(blocks: &[Block]) -> String {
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
        Block::Plot | Block::CloseUp(_) => String::new(),
        Block::Heading(heading) => format!("\n{heading}:\n"),
        Block::Text(text) => format!("\n{}", wrapped(text, "", "")),
        Block::Table(rows) => {
            let cells = |row: &Vec<String>| row.iter().map(|cell| one_line(cell)).collect();
            let mut rows: Vec<Vec<String>> = rows.iter().map(cells).collect();
            rows[0].iter_mut().for_each(|title| title.make_ascii_uppercase());
            format!("\n{}", columns(&rows))
        }
        Block::Command(command) => format!("   {}\n", command.replace(char::is_control, " ")),
        Block::Yaml(yaml) => format!("\n{}", yaml.replace(|c: char| c.is_control() && c != '\n', " ")),
        Block::List(items) => items.iter().map(|item| wrapped(item, "- ", "  ")).collect(),
    };
    blocks.iter().map(lines).collect()
}
