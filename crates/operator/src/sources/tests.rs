use std::fmt::Write as _;
use std::fs;

use clap::Parser;
use proptest::prelude::*;
use rstest::rstest;
use tempfile::TempDir;

use super::*;
use crate::clock::Clock;

/// Nothing is sent to these addresses.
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
    let args = Args::parse_from([
        "x",
        "--prometheus-url=http://127.0.0.1:3",
        "--sources",
        file.to_str().unwrap(),
    ]);
    let sources = Sources::open(Arc::new(args), Metrics::new(&Clock::start()).0);
    Ok((sources.map_err(|error| error.to_string())?, directory))
}

fn refusal(sources: &Sources, name: &str, namespace: &str) -> String {
    let failure = sources.client(name, namespace).unwrap_err();
    assert_eq!(failure.class, FailureClass::SourceNotConfigured);
    failure.detail.unwrap().to_string()
}

#[test]
fn r27_a_namespace_has_only_the_sources_that_list_it() {
    let (sources, _) = open(FILE).unwrap();
    assert!(sources.client(DEFAULT, "platform").is_ok() && sources.client("team-a", "shop").is_ok());
    assert!(refusal(&sources, DEFAULT, "shop").contains("set prometheus.source to mimir or team-a, or ask"));
    assert_eq!(
        refusal(&sources, "team-a", "wiki").replace("team-a", "typo"),
        refusal(&sources, "typo", "wiki")
    );
    sources.load("sources: []").unwrap();
    assert!(refusal(&sources, DEFAULT, "platform").contains("no source default: ask the administrator"));
}

#[test]
fn r27_only_those_who_send_the_same_share_a_client() {
    let (sources, _) = open(FILE).unwrap();
    let share = |name, other| {
        Arc::ptr_eq(
            &sources.client(name, "shop").unwrap(),
            &sources.client(name, other).unwrap(),
        )
    };
    assert!(share("team-a", "blog") && share("mimir", "shop") && !share("mimir", "blog"));
}

#[rstest]
#[case("[shop, blog]", "[shop]", true)]
#[case("127.0.0.1:2", "127.0.0.1:4", true)]
#[case("http://127.0.0.1:1", "broken", true)]
#[case("127.0.0.1:1", "127.0.0.1:4", false)]
#[case("007", "7", false)]
fn r27_a_source_stays_the_same_unless_its_own_settings_change(
    #[case] old: &str,
    #[case] new: &str,
    #[case] stays: bool,
) {
    let (sources, _) = open(FILE).unwrap();
    let choose = || sources.choose(["team-a"].into_iter(), "shop");
    let before = choose();
    assert_eq!(Chosen::remembered(before.identities.clone()).first(), "team-a");
    sources.reload(Ok(FILE.replace(old, new)));
    assert_eq!(before.identities == choose().identities, stays);
    assert_eq!(
        Arc::ptr_eq(&before.client("team-a").unwrap(), &choose().client("team-a").unwrap()),
        stays
    );
}

#[test]
fn r27_a_source_without_its_credentials_stops_no_other_and_works_when_they_come() {
    let text = format!("{FILE}  bearerTokenFile: token\n");
    let (sources, directory) = open(&text).unwrap();
    assert!(refusal(&sources, "mimir", "shop").contains("token: No such file"));
    assert!(sources.client("team-a", "shop").is_ok() && sources.list().awaits_credentials());
    fs::write(directory.path().join("token"), "secret").unwrap();
    sources.load(&text).unwrap();
    assert!(sources.client("mimir", "shop").is_ok() && !sources.list().awaits_credentials());
}

#[test]
fn the_file_is_read_as_editors_save_it() {
    let marked = format!("\u{feff}---\n# ours\n{FILE}\n\n").replace('\n', " \r\n");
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

#[rstest]
#[case(FILE, "", "begin the file with sources:")]
#[case("sources:\n", "", "begin the file with sources:")]
#[case("  namespaces: [platform]\n", "", "source default: say which namespaces")]
#[case("[platform]", "[platform]\n  url: http://x", "has only namespaces here")]
#[case("[platform]", "platform, shop", "write namespaces: [shop, blog]")]
#[case(r#"["*"]"#, "[*]", r#"["*"] for all"#)]
#[case("[platform]", "[team-*]", "list whole names")]
#[case("name: ", "name:\u{a0}", "no-break spaces")]
#[case("team-a", "Team_A", "source 2 needs a name")]
#[case("team-a", "mimir", "two sources have the name mimir")]
#[case("headers", "header", "unknown field `header`")]
#[case(r#""{namespace}""#, "{namespace}", "in quotes")]
#[case(
    "{namespace}",
    "{{ .Namespace }}",
    "write the namespace in X-Scope-OrgID as {namespace}"
)]
#[case("{namespace}", "${namespace}", "as {namespace}")]
#[case(":2", ":2/{namespace}", "for headers and parameters only")]
#[case("X-Scope-OrgID", "Authorization: hunter2\n    A", "name its file in headerFiles")]
#[case("X-Scope-OrgID", "Key: [hunter2]\n    A", "line 12")]
#[case("http://127", "http://me:hunter2@127", "it holds credentials")]
#[case("  url: http://127.0.0.1:1\n", "", "source team-a: it needs a url")]
#[case("  headers", "  clientKeyFile: key\n  headers", "set both")]
#[case("dedup", "query", "not for a configuration to set")]
fn a_mistake_is_refused_with_its_cause(#[case] right: &str, #[case] wrong: &str, #[case] cause: &str) {
    let error = open(FILE.replace(right, wrong)).unwrap_err();
    assert!(error.contains(cause) && !error.contains("hunter2"), "{error}");
}

#[test]
fn a_file_past_its_limits_is_refused() {
    assert!(open("#".repeat(2 << 20)).unwrap_err().contains("larger than 1 MiB"));
    let mut text = FILE.to_owned();
    for number in 3..256 {
        writeln!(text, "- {{name: s{number}, url: 'http://127.0.0.1', namespaces: [a]}}").unwrap();
    }
    assert_eq!(open(&text).unwrap().0.list().sources.len(), 256);
    assert!(
        open(text + "- {name: last}")
            .unwrap_err()
            .contains("more than 256 sources")
    );
}

proptest! {
    #[test]
    fn r27_no_slip_of_the_hand_opens_a_source_to_a_stranger(at in 0..FILE.len() - 8, length in 0..8_usize, typed in "[ -)+-~\n\t]{0,4}") {
        let mut text = FILE.to_owned();
        text.replace_range(at..at + length, &typed);
        if let Ok((sources, _)) = open(text) {
            prop_assert!(sources.client("team-a", "stranger").is_err() && sources.client(DEFAULT, "stranger").is_err());
        }
    }
}
