//! Parses commands, arguments and flags as VerneMQ's CLI library clique does.
//!
//! In `clique_parser.erl`, words come first, then `key=value` arguments, then flags (:59-71). Every token after the
//! first flag is a flag or a flag's value (:92-121). The order of query parameters therefore matters.

/// A parse error. The HTTP API returns it as status 400, and the command line as a message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("failed to read the command: {0}")]
pub(crate) struct Malformed(pub(crate) String);

/// A parsed command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Command {
    pub(crate) words: Vec<String>,
    pub(crate) arguments: Vec<(String, String)>,
    pub(crate) flags: Vec<(String, Option<String>)>,
}

impl Command {
    /// Parses a command from the path below `/api/v1/` and the query string (`vmq_http_mgmt_api.erl:89-124`).
    pub(crate) fn from_url(path: &str, query: &str) -> Result<Self, Malformed> {
        let mut tokens: Vec<String> = alias(path.split('/').filter(|word| !word.is_empty()).collect());
        for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
            let decoded = form_urlencoded::parse(parameter.as_bytes()).next();
            let (key, value) = decoded.unwrap_or_default();
            let has_value = parameter.contains('=');
            match (key.starts_with("--"), has_value) {
                (true, false) => tokens.push(key.into_owned()),
                (_, true) => tokens.push(format!("{key}={value}")),
                // In VerneMQ a parameter without a value is the atom `true`, which cannot be converted to a string.
                (false, false) => return Err(Malformed(key.into_owned())),
            }
        }
        Self::from_tokens(&tokens)
    }

    /// Parses a command line without the program's name.
    pub(crate) fn from_tokens(tokens: &[String]) -> Result<Self, Malformed> {
        let is_word = |token: &&String| !token.starts_with('-') && !token.contains('=');
        let words: Vec<String> = tokens.iter().take_while(is_word).cloned().collect();
        let rest = &tokens[words.len()..];
        let count = rest.iter().take_while(|token| !is_flag(token)).count();
        let (arguments, flags) = rest.split_at(count);
        Ok(Self {
            words,
            arguments: arguments
                .iter()
                .map(|token| key_and_value(token))
                .collect::<Result<_, _>>()?,
            flags: read_flags(flags)?,
        })
    }

    /// Returns the command's words as string slices, for pattern matching.
    pub(crate) fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }

    /// Rejects arguments and flags that are not listed (`clique_parser.erl:161-245`). Each flag is (long name, short
    /// name).
    pub(crate) fn only(&self, keys: &[&str], flags: &[(&str, char)]) -> Result<(), Malformed> {
        let unknown = self.arguments.iter().find(|(key, _)| !keys.contains(&key.as_str()));
        if let Some((key, _)) = unknown {
            return Err(Malformed(format!("Invalid key: {key}")));
        }
        let is_known = |name: &str| flags.iter().any(|flag| is_called(*flag, name));
        match self.flags.iter().find(|(name, _)| !is_known(name)) {
            Some((name, _)) => Err(Malformed(format!("Invalid flag: {name}"))),
            None => Ok(()),
        }
    }

    /// Returns whether a flag is set.
    pub(crate) fn has(&self, long: &str, short: char) -> bool {
        self.flags.iter().any(|(name, _)| is_called((long, short), name))
    }

    /// Returns a flag's value. If the flag is repeated the last one wins, because clique reverses its list.
    pub(crate) fn value_of(&self, long: &str, short: char) -> Option<&str> {
        let mut named = self.flags.iter().filter(|(name, _)| is_called((long, short), name));
        named.next_back().and_then(|(_, value)| value.as_deref())
    }
}

fn is_called((long, short): (&str, char), name: &str) -> bool {
    name == long || name.strip_prefix('-').is_some_and(|letter| letter == short.to_string())
}

/// Expands path aliases (`vmq_http_mgmt_api.erl:117-124`). The first is dead, because `cluster status` no longer
/// exists.
fn alias(words: Vec<&str>) -> Vec<String> {
    let replaced: Vec<&str> = match words.as_slice() {
        ["cluster"] => vec!["cluster", "status"],
        ["sessions"] => vec!["session", "show"],
        ["listeners"] => vec!["listener", "show"],
        ["sessions", rest @ ..] => [&["session"], rest].concat(),
        ["listeners", rest @ ..] => [&["listener"], rest].concat(),
        _ => words,
    };
    replaced.into_iter().map(str::to_owned).collect()
}

/// Returns whether a token is a flag. Negative numbers are not flags (`clique_parser.erl:305-318`).
fn is_flag(token: &str) -> bool {
    token.starts_with('-') && token.parse::<i64>().is_err()
}

/// Splits `key=value` at the first equals sign.
fn key_and_value(token: &str) -> Result<(String, String), Malformed> {
    match token.split_once('=') {
        Some((key, value)) if !key.is_empty() && !value.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err(Malformed(format!("Invalid argument: {token}"))),
    }
}

/// Parses flags and their values. A short flag's name keeps its dash, and a long flag's does not.
fn read_flags(tokens: &[String]) -> Result<Vec<(String, Option<String>)>, Malformed> {
    let mut flags: Vec<(String, Option<String>)> = Vec::new();
    let mut may_take_value = false;
    for token in tokens {
        if let Some(long) = token.strip_prefix("--") {
            let mut parts = long.split('=').filter(|part| !part.is_empty());
            let name = parts.next().unwrap_or_default().to_owned();
            let value = parts.next().map(str::to_owned);
            may_take_value = value.is_none();
            flags.push((name, value));
        } else if let Some(short) = token.strip_prefix('-') {
            let mut letters = short.chars();
            let name = format!("-{}", letters.next().map_or_default(String::from));
            let rest = letters.as_str();
            may_take_value = rest.is_empty();
            flags.push((name, (!rest.is_empty()).then(|| rest.to_owned())));
        } else if let Some((_, value)) = flags.last_mut().filter(|_| may_take_value) {
            *value = Some(token.clone());
            may_take_value = false;
        } else {
            return Err(Malformed(format!("Invalid flag: {token}")));
        }
    }
    Ok(flags)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(query: &str) -> Result<Command, Malformed> {
        Command::from_url("cluster/leave", query)
    }

    #[test]
    fn command_parses_arguments_that_are_followed_by_flags() {
        let command = url("node=a&--kill_sessions&--timeout=5").unwrap();
        assert_eq!(command.arguments, [("node".to_owned(), "a".to_owned())]);
        assert!(command.has("kill_sessions", 'k') && command.value_of("kill_sessions", 'k').is_none());
        assert_eq!(command.value_of("timeout", 't'), Some("5"));
    }

    #[test]
    fn argument_after_a_flag_is_either_read_as_the_flags_value_or_rejected() {
        let command = url("--kill_sessions&node=a").unwrap();
        assert!(command.arguments.is_empty());
        assert_eq!(command.value_of("kill_sessions", 'k'), Some("node=a"));
        assert!(url("--kill_sessions&--timeout=5&node=a").is_err());
    }

    #[test]
    fn short_flag_is_rejected_in_a_url_but_accepted_on_the_command_line() {
        assert!(url("node=a&-k").is_err());
        let line: Vec<String> = "cluster leave node=a -k -i 1 -t 30"
            .split(' ')
            .map(str::to_owned)
            .collect();
        let command = Command::from_tokens(&line).unwrap();
        assert!(command.has("kill_sessions", 'k') && command.value_of("kill_sessions", 'k').is_none());
        assert_eq!(command.value_of("summary-interval", 'i'), Some("1"));
        assert_eq!(command.value_of("timeout", 't'), Some("30"));
    }

    #[test]
    fn unknown_arguments_and_flags_are_rejected() {
        let command = url("node=a&--force").unwrap();
        assert!(command.only(&["node"], &[("kill_sessions", 'k')]).is_err());
        assert!(command.only(&["node"], &[("force", 'f')]).is_ok());
        assert!(command.only(&[], &[("force", 'f')]).is_err());
    }
}
