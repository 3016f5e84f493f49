//! Tests of the requests that the client sends: URL, method, parameters and credentials.

use std::fmt::Debug;
use std::time::Duration;

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use autoscaler_promql::{PlanError, Prometheus, SourceConfig, SourceError};
use axum::body::Body;
use axum::response::Response;

use crate::fake::{Fake, number};
use crate::{client, fresh, long_deadline, query, read};

#[tokio::test]
async fn numeric_result_is_a_fresh_unprobed_reading() {
    let server = Fake::responding(200, number("42")).await;
    assert_eq!(read(&server, "sum(m)").await, fresh(42));
}

#[tokio::test]
async fn unparsable_query_is_sent_unchanged_and_marked_unprobeable() {
    let server = Fake::responding(200, number("42")).await;
    let reading = read(&server, "1_000 * m").await;
    assert_eq!(
        reading,
        Reading::Fresh {
            value: Quantity::from_units(42),
            evidence: Evidence::Unprobeable
        }
    );
    assert_eq!(server.texts(), ["1_000 * m"]);
}

#[tokio::test]
async fn r5a_query_with_too_many_promql_operators_is_not_sent() {
    let server = Fake::responding(200, number("42")).await;
    let failure =
        Failure::of(FailureClass::BadQuery).because(PlanError::TooManyOperators { operators: 4000 }.to_string());
    assert_eq!(read(&server, &"-".repeat(4000)).await, Reading::Failed(failure));
    assert!(server.seen().is_empty());
}

#[tokio::test]
async fn r5_request_has_the_configured_parameters_and_headers_but_no_time_parameter() {
    let server = Fake::responding(200, number("42")).await;
    let config = SourceConfig {
        headers: vec![("X-Scope-OrgID".into(), "tenant-1".into())],
        query_parameters: vec![
            ("namespace".into(), "shop & co".into()),
            ("dedup".into(), "true".into()),
        ],
        query_timeout: Duration::from_secs(12),
        ..SourceConfig::new(format!("{}/prefix/", server.url()))
    };
    assert_eq!(
        client(config).read(&query("sum(m{a=\"b+c\"})"), long_deadline()).await,
        fresh(42)
    );
    let [seen] = server.seen().try_into().unwrap();
    assert_eq!(
        (seen.method.as_str(), seen.path.as_str()),
        ("GET", "/prefix/api/v1/query")
    );
    let parameters: Vec<(&str, &str)> = seen.parameters.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
    let expected = [
        ("dedup", "true"),
        ("namespace", "shop & co"),
        ("query", "sum(m{a=\"b+c\"})"),
        ("timeout", "12000ms"),
    ];
    assert_eq!(parameters, expected);
    assert_eq!(seen.headers["x-scope-orgid"], "tenant-1");
    assert!(!seen.headers.contains_key("authorization"));
}

#[tokio::test]
async fn url_copied_from_a_browser_is_reduced_to_the_api_prefix() {
    let server = Fake::responding(200, number("42")).await;
    let table = [
        ("/", ""),
        ("/graph", ""),
        ("/graph?g0.expr=up&g0.tab=0", ""),
        ("/query?g0.expr=up&g0.tab=table&g1.expr=m", ""),
        ("/vmui/?#/?g0.expr=up&g0.range_input=30m", ""),
        ("/select/0/vmui/?#/?g0.expr=up", "/select/0/prometheus"),
        ("/api/v1", ""),
        ("/api/v1/query?query=up", ""),
        ("/api/v1/query_range", ""),
        ("/thanos/graph/", "/thanos"),
        // These paths contain real API prefixes, which must be kept.
        ("/prometheus", "/prometheus"),
        ("/api/prom/api/v1/query", "/api/prom"),
        ("/query", "/query"),
        ("/select/0/prometheus/", "/select/0/prometheus"),
        (
            "/api/v1/namespaces/monitoring/services/p:9090/proxy",
            "/api/v1/namespaces/monitoring/services/p:9090/proxy",
        ),
    ];
    for (input, prefix) in table {
        let config = SourceConfig::new(format!("\"{}{input}\"\n", server.url()));
        assert_eq!(client(config).read(&query("m"), long_deadline()).await, fresh(42));
        let seen = server.seen().pop().unwrap();
        assert_eq!(seen.path, format!("{prefix}/api/v1/query"), "{input}");
    }
}

#[tokio::test]
async fn long_query_is_sent_as_a_post_form() {
    let server = Fake::responding(200, number("42")).await;
    let config = SourceConfig {
        query_parameters: vec![("dedup".into(), "true".into())],
        ..SourceConfig::new(server.url())
    };
    let client = client(config);
    // Each `=` takes three bytes in a URL.
    for (length, method) in [(2000, "GET"), (3000, "POST")] {
        let text = format!("sum(m{{a=\"{}\"}})", "=".repeat(length));
        assert_eq!(client.read(&query(&text), long_deadline()).await, fresh(42));
        let seen = server.seen().pop().unwrap();
        assert_eq!((seen.method.as_str(), seen.path.as_str()), (method, "/api/v1/query"));
        assert_eq!(
            seen.parameters.keys().collect::<Vec<_>>(),
            ["dedup", "query", "timeout"]
        );
        assert_eq!(seen.parameters["query"], text);
        assert_eq!(seen.in_url["dedup"], "true");
    }
}

#[tokio::test]
async fn consecutive_queries_reuse_one_connection() {
    let server = Fake::responding(200, number("42")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    for text in ["a", "b", "c"] {
        assert_eq!(prometheus.read(&query(text), long_deadline()).await, fresh(42));
    }
    let peers: Vec<_> = server.seen().iter().map(|seen| seen.peer).collect();
    assert_eq!(peers, [peers[0]; 3]);
}

#[tokio::test]
async fn a_token_is_read_again_when_its_file_changes() {
    let server = Fake::responding(200, number("42")).await;
    let directory = tempfile::tempdir().unwrap();
    let token = directory.path().join("token");
    std::fs::write(&token, "first\n").unwrap();
    let prometheus = client(SourceConfig {
        bearer_token_file: Some(token.clone()),
        ..SourceConfig::new(server.url())
    });
    prometheus.read(&query("a"), long_deadline()).await;
    std::fs::write(&token, "second").unwrap();
    prometheus.read(&query("b"), long_deadline()).await;
    // The file is empty halfway through a rotation, so the client keeps the last token.
    std::fs::write(&token, "").unwrap();
    prometheus.read(&query("c"), long_deadline()).await;
    std::fs::remove_file(&token).unwrap();
    prometheus.read(&query("d"), long_deadline()).await;
    std::fs::write(&token, "third").unwrap();
    prometheus.read(&query("e"), long_deadline()).await;
    let sent: Vec<_> = server
        .seen()
        .iter()
        .map(|seen| seen.headers["authorization"].to_str().unwrap().to_owned())
        .collect();
    assert_eq!(
        sent,
        [
            "Bearer first",
            "Bearer second",
            "Bearer second",
            "Bearer second",
            "Bearer third"
        ]
    );
}

#[tokio::test]
async fn projected_token_is_reloaded_when_kubernetes_swaps_the_symlink() {
    let server = Fake::responding(200, number("42")).await;
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    for (version, token) in [("..1", "first"), ("..2", "other")] {
        std::fs::create_dir(path(version)).unwrap();
        std::fs::write(path(version).join("token"), token).unwrap();
    }
    std::os::unix::fs::symlink("..1", path("..data")).unwrap();
    std::os::unix::fs::symlink("..data/token", path("token")).unwrap();
    let prometheus = client(SourceConfig {
        bearer_token_file: Some(path("token")),
        ..SourceConfig::new(server.url())
    });
    prometheus.read(&query("a"), long_deadline()).await;
    std::os::unix::fs::symlink("..2", path("..data_tmp")).unwrap();
    std::fs::rename(path("..data_tmp"), path("..data")).unwrap();
    prometheus.read(&query("b"), long_deadline()).await;
    let sent: Vec<_> = server
        .seen()
        .iter()
        .map(|seen| seen.headers["authorization"].clone())
        .collect();
    assert_eq!(sent, ["Bearer first", "Bearer other"]);
}

#[tokio::test]
async fn secrets_do_not_appear_in_debug_output_or_errors() {
    let directory = tempfile::tempdir().unwrap();
    let token = directory.path().join("token");
    std::fs::write(&token, "s3cret").unwrap();
    let config = SourceConfig {
        bearer_token_file: Some(token.clone()),
        headers: vec![("X-Key".into(), "s3cret".into())],
        query_parameters: vec![("key".into(), "s3cret".into())],
        ..SourceConfig::new("http://127.0.0.1:9")
    };
    let hides = |shown: &dyn Debug| !format!("{shown:?}{shown:#?}").contains("s3cret");
    assert!(hides(&config));
    assert!(hides(&client(config.clone())));
    let wrong = [
        SourceConfig {
            url: "http://user:s3cret@host".into(),
            ..config.clone()
        },
        SourceConfig {
            url: "http://host/?key=s3cret".into(),
            ..config.clone()
        },
        SourceConfig {
            url: "s3cret".into(),
            ..config.clone()
        },
        SourceConfig {
            headers: vec![("X-Key".into(), "s3cret\n".into())],
            ..config.clone()
        },
        SourceConfig {
            headers: vec![("Authorization".into(), "s3cret".into())],
            ..config.clone()
        },
        SourceConfig {
            query_parameters: vec![("time".into(), "s3cret".into())],
            ..config.clone()
        },
        SourceConfig {
            certificate_authority_file: Some(token),
            ..config
        },
    ];
    for config in wrong {
        let error = Prometheus::new(config).unwrap_err();
        assert!(hides(&error) && !error.to_string().contains("s3cret"), "{error}");
    }
}

#[test]
fn creating_a_client_fails_if_the_source_configuration_is_invalid() {
    let rejected = |config: SourceConfig| Prometheus::new(config).unwrap_err();
    for url in [
        "",
        "prometheus:9090",
        "ftp://host",
        "http://",
        "http://u@host",
        "http://host?a=b",
        "http://host/graph?g0.expr=up&token=a",
        "http://host#a",
    ] {
        assert!(
            matches!(rejected(SourceConfig::new(url)), SourceError::Url { .. }),
            "{url}"
        );
    }
    for name in ["time", "query", "timeout", "limit", "lookback_delta"] {
        let query_parameters = vec![(name.to_owned(), "1".to_owned())];
        let error = rejected(SourceConfig {
            query_parameters,
            ..SourceConfig::new("http://host")
        });
        assert!(matches!(error, SourceError::QueryParameter { .. }), "{name}");
    }
    let error = rejected(SourceConfig {
        headers: vec![("Authorization".to_owned(), "Basic user:s3cret".to_owned())],
        ..SourceConfig::new("http://host")
    });
    assert!(
        error.to_string().contains("base64") && !error.to_string().contains("s3cret"),
        "{error}"
    );
    let error = rejected(SourceConfig {
        query_parameters: vec![(String::new(), "s3cret".to_owned())],
        ..SourceConfig::new("http://host")
    });
    assert!(matches!(error, SourceError::NotAPair { .. }) && !error.to_string().contains("s3cret"));
    let missing = Some("/nowhere/token".into());
    let error = rejected(SourceConfig {
        bearer_token_file: missing,
        ..SourceConfig::new("http://host")
    });
    assert!(matches!(error, SourceError::Read { .. }));
}

#[tokio::test]
async fn redirect_is_not_followed() {
    let elsewhere = Fake::responding(200, number("42")).await;
    let target = elsewhere.url();
    let server = Fake::start(move |_| {
        let target = target.clone();
        async move {
            Response::builder()
                .status(302)
                .header("location", target)
                .body(Body::empty())
                .unwrap()
        }
    })
    .await;
    let Reading::Failed(failure) = read(&server, "m").await else {
        panic!("the query must fail");
    };
    assert_eq!((failure.class, failure.status), (FailureClass::HttpStatus, Some(302)));
    assert!(elsewhere.seen().is_empty());
}
