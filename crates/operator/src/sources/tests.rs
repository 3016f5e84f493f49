use std::fmt::Write as _;
use std::fs;

use proptest::prelude::*;
use rstest::rstest;
use tempfile::TempDir;

use super::*;
use crate::clock::Clock;

/// A sources file for tests. No request is sent to its URLs.
const FILE: &str = r#"sources:
- name: default
  namespaces: [platform]
- name: team-a
  url: http://127.0.0.1:1
  namespaces: [shop, blog]
  parameters: {dedup: true, tenant: 007}
- name: mimir
  url: http://127.0.0.1:2
  namespaces: ["*"]
  headers:
    X-Scope-OrgID: "{namespace}"
"#;

fn open(content: impl AsRef<[u8]>) -> Result<(Sources, TempDir), String> {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("sources.yaml");
    fs::write(&file, content).unwrap();
    let args = Args::from_flags([
        "x",
        "--prometheus-url=http://127.0.0.1:3",
        "--sources",
        file.to_str().unwrap(),
    ])
    .unwrap();
    let sources = Sources::open(Arc::new(args), Metrics::new(&Clock::start()).0);
    Ok((
        sources.map_err(|error| error.to_string().replace(file.to_str().unwrap(), "FILE"))?,
        directory,
    ))
}

fn denial(sources: &Sources, name: &str, namespace: &str) -> String {
    let failure = sources.client(name, namespace).unwrap_err();
    assert_eq!(failure.class, FailureClass::SourceNotConfigured);
    failure.detail.unwrap().to_string()
}

#[test]
fn r27_namespace_can_use_only_the_sources_that_list_it() {
    let (sources, _) = open(FILE).unwrap();
    assert!(sources.client(DEFAULT, "platform").is_ok() && sources.client("team-a", "shop").is_ok());
    let with_alternatives = denial(&sources, DEFAULT, "shop");
    assert_eq!(
        denial(&sources, "team-a", "wiki").replace("team-a", "typo"),
        denial(&sources, "typo", "wiki")
    );
    sources.load("sources: []").unwrap();
    let without_alternatives = denial(&sources, DEFAULT, "platform");
    insta::assert_snapshot!([with_alternatives, without_alternatives].join("\n"));
}

#[test]
fn r27_namespaces_share_responses_only_if_their_requests_are_identical() {
    let (sources, _) = open(FILE).unwrap();
    let share = |name, other| {
        let [one, other] = ["shop", other].map(|namespace| sources.client(name, namespace).unwrap());
        one.tenant_id() == other.tenant_id()
    };
    assert!(share("team-a", "blog") && share("mimir", "shop") && !share("mimir", "blog"));
}

#[rstest]
#[case("[shop, blog]", "[shop]", true)]
#[case("127.0.0.1:2", "127.0.0.1:4", true)]
#[case("http://127.0.0.1:1", "broken", true)]
#[case("127.0.0.1:1", "127.0.0.1:4", false)]
#[case("007", "7", false)]
fn r27_reload_replaces_a_sources_client_only_if_its_connection_settings_changed(
    #[case] old: &str,
    #[case] new: &str,
    #[case] stays: bool,
) {
    let (sources, _) = open(FILE).unwrap();
    let choose = || sources.choose(["team-a"].into_iter(), "shop");
    let before = choose();
    assert_eq!(ResolvedSources::remembered(before.identities.clone()).first(), "team-a");
    sources.reload(Ok(FILE.replace(old, new)));
    assert_eq!(before.identities == choose().identities, stays);
    assert_eq!(
        Arc::ptr_eq(&before.client("team-a").unwrap(), &choose().client("team-a").unwrap()),
        stays
    );
}

#[test]
fn r27_missing_credentials_file_disables_only_the_source_that_needs_it() {
    let text = format!("{FILE}  bearerTokenFile: token\n");
    let (sources, directory) = open(&text).unwrap();
    assert!(denial(&sources, "mimir", "shop").contains("token: No such file"));
    assert!(sources.client("team-a", "shop").is_ok() && sources.list().awaits_credentials());
    fs::write(directory.path().join("token"), "secret").unwrap();
    sources.load(&text).unwrap();
    assert!(sources.client("mimir", "shop").is_ok() && !sources.list().awaits_credentials());
}

#[test]
fn sources_file_may_use_utf16_a_byte_order_mark_crlf_or_key_aliases() {
    let marked = format!("\u{feff}---\n# a comment\n{FILE}\n\n").replace('\n', " \r\n");
    let wide = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let sources = |content: Vec<u8>| open(content).unwrap().0.list().sources;
    for content in [
        wide,
        marked.into(),
        FILE.replace("parameters", "params").into(),
        FILE.trim().into(),
    ] {
        assert_eq!(sources(content), sources(FILE.into()));
    }
}

/// Replaces `right` with `wrong` in [`FILE`], and returns the error from loading it. Also checks that the error does
/// not contain the password.
fn error_after(right: &str, wrong: &str) -> String {
    let error = open(FILE.replace(right, wrong)).unwrap_err();
    assert!(!error.contains("hunter2"), "{error}");
    error
}

#[test]
fn invalid_file_is_rejected_with_advice() {
    let mistakes = [
        ("empty file", FILE, ""),
        ("no top-level key", "sources:\n", ""),
        ("no namespaces", "  namespaces: [platform]\n", ""),
        (
            "URL for the default source",
            "[platform]",
            "[platform]\n  url: http://x",
        ),
        ("namespaces as a string", "[platform]", "platform, shop"),
        ("unquoted wildcard", r#"["*"]"#, "[*]"),
        ("namespace pattern", "[platform]", "[team-*]"),
        ("no-break space", "name: ", "name:\u{a0}"),
        ("invalid name", "team-a", "Team_A"),
        ("duplicate name", "team-a", "mimir"),
        ("unknown field", "headers", "header"),
        ("unquoted placeholder", r#""{namespace}""#, "{namespace}"),
        ("inline Authorization", "X-Scope-OrgID", "Authorization: hunter2\n    A"),
        ("header value as a list", "X-Scope-OrgID", "Key: [hunter2]\n    A"),
        ("no URL", "  url: http://127.0.0.1:1\n", ""),
        (
            "key without a certificate",
            "  headers",
            "  clientKeyFile: key\n  headers",
        ),
    ];
    let errors = mistakes.map(|(case, right, wrong)| format!("# {case}\n{}", error_after(right, wrong)));
    insta::assert_snapshot!(errors.join("\n"));
}

/// These messages come from `autoscaler-promql`, so only their key terms are checked here.
#[rstest]
#[case::helm_placeholder("{namespace}", "{{ .Namespace }}", &["source mimir", "X-Scope-OrgID", "{namespace}"])]
#[case::shell_placeholder("{namespace}", "${namespace}", &["source mimir", "X-Scope-OrgID", " {namespace}"])]
#[case::placeholder_in_the_url(":2", ":2/{namespace}", &["source mimir", "headers", "parameters"])]
#[case::password_in_the_url("http://127", "http://me:hunter2@127", &["credentials"])]
#[case::reserved_parameter("dedup", "query", &["source team-a", "parameter", "query"])]
fn invalid_connection_settings_are_rejected(#[case] right: &str, #[case] wrong: &str, #[case] terms: &[&str]) {
    let error = error_after(right, wrong);
    assert!(terms.iter().all(|term| error.contains(term)), "{error}");
}

#[test]
fn file_over_1_mib_or_256_sources_is_rejected() {
    let too_large = open("#".repeat(2 << 20)).unwrap_err();
    let mut text = FILE.to_owned();
    for number in 3..256 {
        writeln!(text, "- {{name: s{number}, url: 'http://127.0.0.1', namespaces: [a]}}").unwrap();
    }
    assert_eq!(open(&text).unwrap().0.list().sources.len(), 256);
    let too_many = open(text + "- {name: last}").unwrap_err();
    insta::assert_snapshot!([too_large, too_many].join("\n"));
}

proptest! {
    #[test]
    fn r27_typo_in_the_sources_file_never_gives_an_unlisted_namespace_access(at in 0..FILE.len() - 8, length in 0..8_usize, typed in "[ -)+-~\n\t]{0,4}") {
        let mut text = FILE.to_owned();
        text.replace_range(at..at + length, &typed);
        if let Ok((sources, _)) = open(text) {
            prop_assert!(sources.client("team-a", "stranger").is_err() && sources.client(DEFAULT, "stranger").is_err());
        }
    }
}

#[test]
fn r4_only_a_changed_source_replaces_one() {
    let of = |names: &[&str]| ResolvedSources::remembered(names.iter().map(ToString::to_string).collect());
    assert!(!of(&["default", "team (1)"]).replaces_one_of(&of(&[])));
    assert!(!of(&[]).replaces_one_of(&of(&["default", "team (1)"])));
    assert!(of(&["team (2)"]).replaces_one_of(&of(&["default", "team (1)"])));
    assert!(of(&["default (1)"]).replaces_one_of(&of(&[])));
}
