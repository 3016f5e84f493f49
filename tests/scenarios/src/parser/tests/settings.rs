use rstest::rstest;

use super::*;

#[rstest]
#[case("bounds 1 10 20", "line 3: expected the end of the line, found \"20\"")]
#[case("bounds 1 10\n bounds 1 9", "line 4: expected each setting once, found \"bounds\"")]
#[case("interval 1500ms", "line 3: expected a duration in whole seconds, found \"1500ms\"")]
#[case("scaleUp pods 4 15s", "line 3: expected \"per\", found \"15s\"")]
fn malformed_setting_is_rejected(#[case] text: &str, #[case] error: &str) {
    assert_rejected(3, &format!("    {text}"), error);
}

#[rstest]
#[case("limits 1 10", "limits")]
#[case("scaleUp window 2h", "stabilizationWindowSeconds")]
#[case("scaleUp select max", "max")]
#[case("busyPods query jobs maxWaitSeconds 5 maxWait 5", "maxWait:")]
#[case("metric other value 1 of load whenmissing Zero", "whenmissing")]
fn setting_that_the_crd_lacks_or_rejects_is_named(#[case] setting: &str, #[case] field: &str) {
    let error = parse(&MINIMAL.replace("load 15s", &format!("    {setting}\nload 15s")));
    let error = error.unwrap_err().to_string();
    assert!(error.contains("a valid spec") && error.contains(field), "{error}");
}

#[rstest]
#[case("max(load)")]
#[case("sum(load")]
#[case("load[1m]")]
#[case("rate(load)")]
#[case("rate(load[1m)")]
#[case("rate(load[500ms])")]
#[case("9load")]
#[case("load{}x")]
#[case("load{pod}")]
#[case("load{pod=\"a\",}")]
#[case("load{pod=\"a\",pod=\"b\"}")]
#[case("load{__name__=\"a\"}")]
#[case("{}")]
fn invalid_query_is_rejected(#[case] text: &str) {
    assert_eq!(crate::query::parse::query(text), None);
}

#[rstest]
#[case(
    5,
    "load 0s",
    "line 5: expected the time between two samples, above zero, found \"0s\""
)]
#[case(6, "", "line 5: expected a series on an indented line, found the end of the line")]
#[case(
    6,
    "    {pod=\"web-0\"} 1",
    "line 6: expected a series such as load or load{pod=\"web-0\"}, found \"{pod=\\\"web-0\\\"}\""
)]
#[case(
    6,
    "    load 1 0x100000",
    "line 6: expected at most 100000 samples in a series, found \"0x100000\""
)]
fn invalid_load_is_rejected(#[case] line: usize, #[case] text: &str, #[case] error: &str) {
    assert_rejected(line, text, error);
}

#[rstest]
#[case("x")]
#[case("5x")]
#[case("5x-1")]
#[case("0+10")]
#[case("5+x3")]
#[case("_x")]
#[case("__")]
#[case("stalex2")]
#[case("inf")]
#[case("nan")]
#[case("1e999")]
#[case("0+Infx2")]
#[case("1_0")]
fn invalid_sample_value_is_rejected(#[case] text: &str) {
    let error = format!("line 6: expected a value such as 5, 5x3, 0+10x3, _, _x3 or stale, found {text:?}");
    assert_rejected(6, &format!("    load {text}"), &error);
}

#[test]
fn series_without_values_is_rejected() {
    let error = "line 6: expected a value such as 5, 5x3, 0+10x3, _, _x3 or stale, found the end of the line";
    assert_rejected(6, "    load", error);
}

#[test]
fn duplicate_series_is_rejected() {
    let twice = MINIMAL.replace("    load 300x20\n", "    load 1\n    load 2\n");
    let found = parse(&twice).unwrap_err().to_string();
    assert_eq!(found, "line 7: expected a series that is not there yet, found \"load\"");
}
