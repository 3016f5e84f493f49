//! Parses user input leniently: stray whitespace, quotes and editor encodings are accepted where the meaning is
//! unambiguous.
//!
//! Sources, flags, environment variables and member credentials all use these functions. An error names the cause but
//! never shows the input, which may be a secret.

use std::borrow::Cow;

use encoding_rs::UTF_8;

const NOT_TEXT: &str = "it does not hold text: save it as UTF-8";

/// Trims whitespace, line breaks and a byte order mark. Also removes a pair of enclosing quotes, unless the text has
/// the same quote inside.
pub fn bare(text: &str) -> &str {
    let is_nothing = |letter: char| letter.is_whitespace() || matches!(letter, '\u{feff}' | '\u{200b}');
    let text = text.trim_matches(is_nothing);
    let quoted = |quote| {
        text.strip_prefix(quote)?
            .strip_suffix(quote)
            .filter(|text| !text.contains(quote))
    };
    quoted('"').or_else(|| quoted('\'')).map_or(text, str::trim)
}

/// Splits `NAME=VALUE`, or `Name: value` as in curl. A header name can contain neither separator.
pub fn pair(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(['=', ':'])?;
    Some((bare(name), bare(value))).filter(|(name, _)| !name.is_empty())
}

/// Parses one name=value setting from each line. A literal `\n` also separates lines, because an env file cannot
/// contain line breaks. A line without a separator gets an empty name.
pub fn pairs(text: &str) -> Vec<(String, String)> {
    let read = |text: &str| -> Vec<_> {
        let lines = text.lines().map(bare).filter(|line| !line.is_empty());
        lines
            .map(|line| pair(line).unwrap_or(("", line)))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    };
    let is_name = |name: &str| !name.is_empty() && !name.contains(char::is_whitespace);
    let escaped = read(&text.replace(r"\n", "\n"));
    if escaped.iter().all(|(name, _)| is_name(name)) {
        escaped
    } else {
        read(text)
    }
}

/// Decodes a file as UTF-8, or as UTF-16 if it begins with a UTF-16 byte order mark. Files saved on Windows can have
/// one.
pub fn decoded(content: &[u8]) -> Option<Cow<'_, str>> {
    let (text, _, has_errors) = UTF_8.decode(content);
    (!has_errors).then_some(text)
}

/// Returns a header's value from the content of a file.
pub fn credential(header: &str, content: &[u8]) -> Result<Vec<u8>, &'static str> {
    let text = decoded(content).ok_or(NOT_TEXT)?;
    let value = without_name(header, &text);
    flaw(header, value).map_or_else(|| Ok(value.as_bytes().to_vec()), Err)
}

/// Removes a leading `Name:` or `Name=` from a header's value.
fn without_name<'a>(header: &str, text: &'a str) -> &'a str {
    let text = bare(text);
    match pair(text) {
        Some((name, value)) if name.eq_ignore_ascii_case(header) => value,
        _ => text,
    }
}

/// Returns an error message if a header's value is certainly wrong.
pub fn flaw(header: &str, value: &str) -> Option<&'static str> {
    let (scheme, credentials) = value.split_once(' ')?;
    let is_basic = header.eq_ignore_ascii_case("authorization") && scheme.eq_ignore_ascii_case("basic");
    // Base64 has no colon, so a colon means that the credentials are not encoded.
    (is_basic && credentials.contains(':')).then_some("USER:PASSWORD must be encoded with base64 after Basic")
}

/// Extracts the bearer token from the content of a file.
pub fn token(content: &[u8]) -> Result<String, &'static str> {
    let text = decoded(content).ok_or(NOT_TEXT)?;
    let value = without_name("authorization", &text);
    let (scheme, token) = value.split_once(char::is_whitespace).unwrap_or(("", value));
    let token = token.trim();
    if token.is_empty() {
        Err("it is empty")
    } else if scheme.eq_ignore_ascii_case("basic") {
        Err("it holds basic credentials, not a token: send them as the header Authorization")
    } else if !(scheme.is_empty() || scheme.eq_ignore_ascii_case("bearer")) || token.contains(char::is_whitespace) {
        Err("it holds more than a token")
    } else if token.starts_with("ZXlK") {
        // A JSON Web Token begins with `eyJ`, which is `ZXlK` when it is base64-encoded again.
        Err(ENCODED_TWICE)
    } else {
        Ok(token.to_owned())
    }
}

/// Returns the PEM text of a file, without the indentation that it has when copied from YAML.
pub fn pem(content: &[u8]) -> Result<String, &'static str> {
    // A bundle may have text in any encoding between its certificates.
    let (text, ..) = UTF_8.decode(content);
    if bare(&text).starts_with("LS0tLS1CRUdJTi") {
        return Err(ENCODED_TWICE);
    }
    if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err("its key has a passphrase: remove that with openssl pkey");
    }
    if !text.contains("-----BEGIN ") {
        return Err("it does not hold PEM: convert it with openssl");
    }
    Ok(text.lines().flat_map(|line| [bare(line), "\n"]).collect())
}

const ENCODED_TWICE: &str = "it is base64-encoded, as in the data of a Secret: decode it with base64 --decode";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn surrounding_whitespace_bom_and_quotes_are_trimmed() {
        for text in ["a b", " a b\r\n", "\u{feff}a b\n", "\"a b\"", "'a b'\n", "\" a b \""] {
            assert_eq!(bare(text), "a b", "{text:?}");
        }
        for text in ["", "\"", "a\"", "\"a'", "a='b'", "\"a\" \"b\""] {
            assert_eq!(bare(text), text);
        }
    }

    #[test]
    fn name_value_setting_is_split_at_the_first_equals_sign_or_colon() {
        let cases = [
            ("X-Scope-OrgID=t1", Some(("X-Scope-OrgID", "t1"))),
            ("X-Scope-OrgID: t1", Some(("X-Scope-OrgID", "t1"))),
            ("X-Scope-OrgID = \"t1\"", Some(("X-Scope-OrgID", "t1"))),
            ("A=b:c=d", Some(("A", "b:c=d"))),
            ("Authorization: Basic YTpi=", Some(("Authorization", "Basic YTpi="))),
            ("t1", None),
            ("=t1", None),
        ];
        for (line, expected) in cases {
            assert_eq!(pair(line), expected, "{line}");
        }
    }

    #[test]
    fn name_value_settings_are_separated_by_real_or_escaped_line_breaks() {
        let expected = [("dedup", "true"), ("A", "b")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        for text in ["dedup=true\nA=b", "dedup=true\r\n\r\nA: b\r\n", r"dedup=true\nA=b"] {
            assert_eq!(pairs(text), expected, "{text:?}");
        }
        let secret = r"X-Key=a\nb".to_owned();
        assert_eq!(pairs(&secret), [("X-Key".to_owned(), r"a\nb".to_owned())]);
        assert_eq!(pairs("t1"), [(String::new(), "t1".to_owned())]);
    }

    #[test]
    fn token_is_extracted_despite_prefix_quotes_or_utf_16() {
        let utf_16 = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<_>>();
        let marked = "\u{feff}abc.d-e_f=\r\n";
        let texts = [
            "abc.d-e_f=",
            marked,
            "Bearer abc.d-e_f=\n",
            "bearer  abc.d-e_f=",
            "\"abc.d-e_f=\"",
            "Authorization: Bearer abc.d-e_f=",
        ];
        let files = texts.map(|text| text.as_bytes().to_vec());
        let wide = [utf_16(marked, u16::to_le_bytes), utf_16(marked, u16::to_be_bytes)];
        for content in files.into_iter().chain(wide) {
            assert_eq!(token(&content).as_deref(), Ok("abc.d-e_f="), "{content:?}");
        }
    }

    #[test]
    fn header_name_is_stripped_from_the_content_of_a_credential_file() {
        let read = |content: &[u8]| credential("authorization", content);
        for content in [
            "Basic YTpi",
            "\u{feff}Basic YTpi\r\n",
            "'Basic YTpi'",
            "Authorization: Basic YTpi\n",
        ] {
            assert_eq!(
                read(content.as_bytes()).as_deref(),
                Ok(&b"Basic YTpi"[..]),
                "{content:?}"
            );
        }
        assert_eq!(read(b"Latin-1 \xe9\r\n"), Err(NOT_TEXT));
        assert!(read(b"Basic user:password").unwrap_err().contains("base64"));
    }

    #[test]
    fn error_for_an_invalid_token_file_names_the_cause() {
        let cases: [(&[u8], &str); 7] = [
            (b"", "empty"),
            (b"\xef\xbb\xbf\r\n", "empty"),
            (b"Basic YTpi", "basic credentials"),
            (b"one\ntwo", "more than a token"),
            (b"Bearer one two", "more than a token"),
            (b"ZXlKaGJHY2lPaUpTVXpJMU5pSjkuZTMwLmE=", "base64 --decode"),
            (b"\x80", "text"),
        ];
        for (content, cause) in cases {
            let error = token(content).unwrap_err();
            assert!(error.contains(cause), "{content:?}: {error}");
        }
    }

    #[test]
    fn indented_pem_is_accepted_and_invalid_pem_is_rejected() {
        let copied = "\u{feff}    -----BEGIN CERTIFICATE-----\r\n    AAAA\r\n    -----END CERTIFICATE-----";
        let meant = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        assert_eq!(pem(copied.as_bytes()).as_deref(), Ok(meant));
        let bundle = [b"# Soci\xe9t\xe9\n", meant.as_bytes()].concat();
        assert!(pem(&bundle).is_ok_and(|text| text.ends_with(meant)));
        let cases: [(&[u8], &str); 3] = [
            (b"\x30\x82\x01", "openssl"),
            (b"LS0tLS1CRUdJTiBDRVJU", "base64 --decode"),
            (b"-----BEGIN ENCRYPTED PRIVATE KEY-----", "passphrase"),
        ];
        for (content, cause) in cases {
            let error = pem(content).unwrap_err();
            assert!(error.contains(cause), "{content:?}: {error}");
        }
    }
}
