//! Parses an `at` statement. The runner compares it as text, so the parser checks that every word is in the vocabulary.

use autoscaler_core::membership::AbortCause;
use scenario::ParseError;
use scenario::text::{Line, Statement, Words};

use super::super::words::{IDLES, PHASES, WAITS, known};
use super::{At, ordinal, time};

const KINDS: [&str; 3] = ["leave", "join", "forget"];
const STEPS: [&str; 2] = ["soft", "hard"];
const ACTS: [&str; 6] = ["soft", "hard", "undo", "raise", "lower", "forget"];

/// The remaining and the already parsed words of an `at`.
struct Sentence<'a, 'b> {
    words: &'b mut Words<'a>,
    read: Vec<&'a str>,
}

pub(super) fn at(statement: Statement<'_>) -> Result<At, ParseError> {
    let Statement { mut words, block, .. } = statement;
    let line = words.line;
    let time = time(&mut words)?;
    let mut sentence = Sentence {
        words: &mut words,
        read: Vec::new(),
    };
    sentence.whole()?;
    let sentence = sentence.read.join(" ");
    words.end()?;
    let [summary, result] = texts(&block)?;
    Ok(At {
        line,
        time,
        sentence,
        summary,
        result,
    })
}

impl<'a> Sentence<'a, '_> {
    fn whole(&mut self) -> Result<(), ParseError> {
        let count = |word| super::text::whole(word).filter(|count| *count <= 5).map(|_| word);
        self.next("the replicas, from 0 to 5", count)?;
        self.next("\"members\"", |word| (word == "members").then_some(word))?;
        self.ordinals()?;
        if self.takes("unready") {
            self.ordinal()?;
            self.ordinals()?;
        }
        if self.takes("shut-out") {
            self.ordinal()?;
            self.ordinals()?;
        }
        while self.takes("ended") {
            self.one_of(&KINDS)?;
            self.ordinal()?;
            if self.one_of(&["done", "aborted", "withdrawn", "overtaken"])? == "aborted" {
                self.cause()?;
            }
        }
        let expected = "an ordinal, unready, shut-out, ended, idle, down, leave, join or forget";
        let state = ["idle", "down", "leave", "join", "forget"];
        match self.next(expected, |word| state.contains(&word).then_some(word))? {
            "idle" => self.next("an idle reason from src/script/words.rs", |word| known(&IDLES, word)),
            "down" => Ok("down"),
            _ => self.in_progress(),
        }?;
        Ok(())
    }

    fn in_progress(&mut self) -> Result<&'a str, ParseError> {
        self.ordinal()?;
        match self.next("a phase from src/script/words.rs", |word| known(&PHASES, word))? {
            "Draining" => drop(self.one_of(&STEPS)?),
            "Aborting" => self.cause()?,
            _ => {}
        }
        if self.one_of(&["waits", "sends"])? == "sends" {
            return self.one_of(&ACTS);
        }
        self.next("a wait from src/script/words.rs", |word| known(&WAITS, word))
    }

    fn cause(&mut self) -> Result<(), ParseError> {
        let causes = AbortCause::ALL.map(AbortCause::as_str);
        self.one_of(&causes).map(drop)
    }

    fn ordinal(&mut self) -> Result<(), ParseError> {
        let before = self.words.peek();
        ordinal(self.words)?;
        self.read.extend(before);
        Ok(())
    }

    /// Parses zero or more ordinals.
    fn ordinals(&mut self) -> Result<(), ParseError> {
        let is_number = |word: &str| word.starts_with(|first: char| first.is_ascii_digit());
        while self.words.peek().is_some_and(is_number) {
            self.ordinal()?;
        }
        Ok(())
    }

    fn takes(&mut self, keyword: &'static str) -> bool {
        let is_next = self.words.take(keyword);
        self.read.extend(is_next.then_some(keyword));
        is_next
    }

    fn one_of(&mut self, choices: &[&str]) -> Result<&'a str, ParseError> {
        let expected = format!("one of {}", choices.join(", "));
        self.next(&expected, |word| choices.contains(&word).then_some(word))
    }

    fn next(&mut self, expected: &str, parse: impl FnOnce(&'a str) -> Option<&'a str>) -> Result<&'a str, ParseError> {
        let word = self.words.read(expected, parse)?;
        self.read.push(word);
        Ok(word)
    }
}

/// Parses the optional `summary` and `result` lines below an `at`, in that order.
fn texts(block: &[Line<'_>]) -> Result<[Option<String>; 2], ParseError> {
    let mut lines = block.iter().peekable();
    let mut text = |verb: &str| {
        let Some(line) = lines.next_if(|line| line.words().peek() == Some(verb)) else {
            return Ok(None);
        };
        let mut words = line.words();
        words.keyword(verb)?;
        let text = words.string()?;
        words.end()?;
        Ok(Some(text))
    };
    let texts = [text("summary")?, text("result")?];
    match lines.next() {
        Some(line) => Err(line.words().unexpected("a summary, then a result, each at most once")),
        None => Ok(texts),
    }
}
