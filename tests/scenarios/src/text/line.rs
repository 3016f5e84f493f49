//! Splits a line into words, and parses them one by one.

use jiff::SignedDuration;

use autoscaler_core::{Quantity, Replicas, Seconds};

use super::{Found, ParseError};
use crate::time;

/// A line that is neither empty nor a comment.
#[derive(Debug)]
pub struct Line<'a> {
    /// The line number, counted from 1.
    pub number: usize,
    /// Whether the line begins with whitespace.
    pub indented: bool,
    text: &'a str,
    words: Vec<&'a str>,
}

/// The words of a line that have not been read yet.
#[derive(Debug)]
pub struct Words<'a> {
    /// The line number, counted from 1.
    pub line: usize,
    text: &'a str,
    left: std::vec::IntoIter<&'a str>,
}

impl<'a> Line<'a> {
    /// Splits a line at whitespace outside quotation marks. Returns `None` for an empty line or a comment.
    pub fn split(number: usize, text: &'a str) -> Result<Option<Self>, ParseError> {
        let mut words = Vec::new();
        let mut rest = text.trim_start();
        // A title is free text, so it may contain an unmatched quotation mark.
        let is_title = rest.len() == text.len() && rest.split_whitespace().next() == Some("scenario");
        while !rest.is_empty() && !rest.starts_with('#') {
            let mut quoted = false;
            let end = rest.find(|character: char| {
                quoted ^= character == '"';
                character.is_whitespace() && !quoted
            });
            let (word, tail) = rest.split_at(end.unwrap_or(rest.len()));
            if word.matches('"').count() % 2 == 1 && !is_title {
                let found = Found::Text(word.to_owned());
                return Err(ParseError::new(number, "a closing quotation mark", found));
            }
            words.push(word);
            rest = tail.trim_start();
        }
        let indented = text.starts_with(char::is_whitespace);
        Ok((!words.is_empty()).then_some(Self {
            number,
            indented,
            text,
            words,
        }))
    }

    /// Returns a reader at the line's first word.
    pub fn words(&self) -> Words<'a> {
        Words {
            line: self.number,
            text: self.text,
            left: self.words.clone().into_iter(),
        }
    }
}

impl<'a> Words<'a> {
    /// Consumes the next word.
    pub fn next(&mut self, expected: &str) -> Result<&'a str, ParseError> {
        self.left
            .next()
            .ok_or_else(|| ParseError::new(self.line, expected, Found::EndOfLine))
    }

    /// Consumes the next word and converts it with `parse`. Fails if `parse` returns `None`.
    pub fn read<T>(&mut self, expected: &str, parse: impl FnOnce(&'a str) -> Option<T>) -> Result<T, ParseError> {
        let word = self.next(expected)?;
        parse(word).ok_or_else(|| ParseError::new(self.line, expected, Found::Text(word.to_owned())))
    }

    /// Returns the next word without consuming it.
    pub fn peek(&self) -> Option<&'a str> {
        self.left.as_slice().first().copied()
    }

    /// Consumes the next word if it is `keyword`, and returns whether it was.
    pub fn take(&mut self, keyword: &str) -> bool {
        let is_next = self.peek() == Some(keyword);
        if is_next {
            self.left.next();
        }
        is_next
    }

    /// Parses the value after `keyword` if that is the next word, and otherwise returns `None`.
    pub fn after_keyword<T>(
        &mut self,
        keyword: &str,
        read: impl FnOnce(&mut Self) -> Result<T, ParseError>,
    ) -> Result<Option<T>, ParseError> {
        if self.take(keyword) {
            read(self).map(Some)
        } else {
            Ok(None)
        }
    }

    /// Consumes the next word, which must be `keyword`.
    pub fn keyword(&mut self, keyword: &str) -> Result<(), ParseError> {
        self.read(&format!("{keyword:?}"), |word| (word == keyword).then_some(()))
    }

    /// Consumes one of the words in `choices`, and returns its value.
    pub fn one_of<T: Copy>(&mut self, choices: &[(&str, T)]) -> Result<T, ParseError> {
        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        let expected = format!("one of {}", names.join(", "));
        self.read(&expected, |word| {
            choices
                .iter()
                .find(|(name, _)| *name == word)
                .map(|(_, choice)| *choice)
        })
    }

    /// Parses a replica count.
    pub fn count(&mut self) -> Result<Replicas, ParseError> {
        let expected = "a whole number from 0 to 2147483647";
        self.read(expected, whole).map(Replicas::new)
    }

    /// Parses a whole number from `least` to `most`.
    pub fn number(&mut self, least: u32, most: u32) -> Result<u32, ParseError> {
        let expected = format!("a whole number from {least} to {most}");
        self.read(&expected, |word| {
            whole(word).filter(|number| (least..=most).contains(number))
        })
    }

    /// Parses a duration.
    pub fn duration(&mut self) -> Result<SignedDuration, ParseError> {
        self.read("a duration such as 0s, 90s or 1h30m", time::parse)
    }

    /// Parses a duration in whole seconds from `least` to `most`.
    pub fn seconds(&mut self, least: u32, most: u32) -> Result<Seconds, ParseError> {
        let expected = format!("a duration from {least}s to {most}s, in whole seconds");
        self.read(&expected, |word| {
            let duration = time::parse(word).filter(|duration| duration.subsec_nanos() == 0)?;
            let seconds = u32::try_from(duration.as_secs()).ok()?;
            (least..=most).contains(&seconds).then_some(Seconds::new(seconds))
        })
    }

    /// Parses a Kubernetes quantity.
    pub fn quantity(&mut self) -> Result<Quantity, ParseError> {
        self.read("a quantity such as 100, 0.5 or 60m", |word| word.parse().ok())
    }

    /// Parses a text between quotation marks.
    pub fn string(&mut self) -> Result<String, ParseError> {
        self.read("a text between quotation marks", |word| {
            let text = word.strip_prefix('"')?.strip_suffix('"')?;
            (!text.contains('"')).then(|| text.to_owned())
        })
    }

    /// Checks that no words are left.
    pub fn end(mut self) -> Result<(), ParseError> {
        match self.left.next() {
            None => Ok(()),
            Some(word) => Err(ParseError::new(
                self.line,
                "the end of the line",
                Found::Text(word.to_owned()),
            )),
        }
    }

    /// Returns an error that reports the next word as unexpected.
    pub fn unexpected(&self, expected: &str) -> ParseError {
        let found = self
            .peek()
            .map_or(Found::EndOfLine, |word| Found::Text(word.to_owned()));
        ParseError::new(self.line, expected, found)
    }

    /// Returns the words that are left.
    pub fn joined(&self) -> String {
        self.left.as_slice().join(" ")
    }

    /// Returns the unparsed text after the line's first word.
    pub fn rest(&self) -> &'a str {
        let line = self.text.trim();
        line.find(char::is_whitespace)
            .map_or("", |end| line[end..].trim_start())
    }
}

/// Parses an unsigned whole number that fits a replica count.
pub fn whole(text: &str) -> Option<u32> {
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let number: u32 = text.parse().ok().filter(|_| digits)?;
    (number <= Replicas::MAX.get()).then_some(number)
}
