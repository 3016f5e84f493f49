//! Command line flags, each also an environment variable.

use std::ffi::{OsStr, OsString};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use autoscaler_core::Quantity;
use autoscaler_promql::typed;
use clap::builder::{BoolishValueParser, Resettable, StringValueParser, TypedValueParser};
use clap::{Arg, ArgAction, CommandFactory, FromArgMatches, Parser, ValueEnum};
use jiff::SignedDuration;

/// Scales any workload of Kubernetes from PromQL: one process, no adapter, no aggregated API.
#[derive(Debug, Clone, Parser)]
#[command(name = "metric-autoscaler", version)]
pub struct Args {
    /// Base URL of Prometheus, or of a server with the same API (Thanos, Mimir, `VictoriaMetrics`). It is the
    /// source named `default`. CPU, memory and the metrics of adapters need none.
    #[arg(long, env = "PROMETHEUS_URL")]
    pub prometheus_url: Option<String>,

    /// File with a bearer token for Prometheus. The operator reads it again when it changes.
    #[arg(long, env = "PROMETHEUS_BEARER_TOKEN_FILE")]
    pub prometheus_bearer_token_file: Option<PathBuf>,

    /// File with the certificate authorities (PEM) that the operator trusts. The certificate of Prometheus must come
    /// from one of them. Without it, the operator trusts those of the system; in the image, the public ones.
    #[arg(long, env = "PROMETHEUS_CA_FILE")]
    pub prometheus_ca_file: Option<PathBuf>,

    /// File with the operator's client certificate (PEM) for Prometheus. Give the key too.
    #[arg(
        long,
        env = "PROMETHEUS_CLIENT_CERTIFICATE_FILE",
        requires = "prometheus_client_key_file"
    )]
    pub prometheus_client_certificate_file: Option<PathBuf>,

    /// File with the key (PEM) of the client certificate.
    #[arg(
        long,
        env = "PROMETHEUS_CLIENT_KEY_FILE",
        requires = "prometheus_client_certificate_file"
    )]
    pub prometheus_client_key_file: Option<PathBuf>,

    /// Header that is sent with every query, such as `X-Scope-OrgID=tenant`. For several headers, repeat the flag, or
    /// write one per line in the variable. In headers and parameters, `{namespace}` becomes that of the autoscaler.
    #[arg(long, env = "PROMETHEUS_HEADER", value_name = "NAME=VALUE", hide_env_values = true)]
    pub prometheus_header: Vec<String>,

    /// Header whose secret value is read from a file, such as `Authorization=/etc/secrets/login/header`. The operator
    /// reads the file again when it changes. Repeat it like `--prometheus-header`.
    #[arg(long, env = "PROMETHEUS_HEADER_FILE", value_name = "NAME=FILE")]
    pub prometheus_header_file: Vec<String>,

    /// Parameter that is sent with every query, such as `dedup=true`. For several parameters, repeat the flag, or write
    /// one per line in the variable.
    #[arg(long, env = "PROMETHEUS_QUERY_PARAMETER", value_name = "NAME=VALUE")]
    pub prometheus_query_parameter: Vec<String>,

    /// File with further sources, and with the namespaces that may use each: see docs/guide/tenants.md. The operator
    /// reads it again when it changes.
    #[arg(long, env = "SOURCES", value_name = "FILE")]
    pub sources: Option<PathBuf>,

    /// Longest time for one query, or one request to a metrics API, in seconds. An evaluation never waits longer than four fifths of its interval.
    #[arg(long, env = "QUERY_TIMEOUT", default_value = "10", value_parser = seconds)]
    pub query_timeout: Duration,

    /// Largest answer of Prometheus that the operator reads, in bytes.
    #[arg(long, env = "MAX_ANSWER_BYTES", default_value = "4194304", value_parser = bytes)]
    pub max_answer_bytes: usize,

    /// Shortest interval between evaluations, in seconds. A shorter `intervalSeconds` of an autoscaler is raised to it,
    /// and the status says so.
    #[arg(long, env = "MIN_INTERVAL", default_value = "5", value_parser = seconds)]
    pub min_interval: Duration,

    /// The most that any autoscaler may do. `dryrun` makes the whole installation a trial.
    #[arg(long, env = "MAX_MODE", default_value = "active", ignore_case = true)]
    pub max_mode: MaxMode,

    /// Watch only the autoscalers of this namespace. Without it, those of all namespaces.
    #[arg(long, env = "WATCH_NAMESPACE", value_parser = one_namespace)]
    pub namespace: Option<String>,

    /// Directory with the credentials for members of clusters. The file `NAMESPACE.NAME` is for the autoscalers of that
    /// namespace; the profile says which name it needs. Certificates are in `NAMESPACE.NAME.ca.crt`,
    /// `NAMESPACE.NAME.tls.crt` and `NAMESPACE.NAME.tls.key`. The operator reads the files again before each use.
    #[arg(long, env = "CREDENTIALS_DIR")]
    pub credentials_dir: Option<PathBuf>,

    /// Use only the built-in profiles, and no `MembershipProfile` objects. These objects are cluster-scoped, so an
    /// operator that is installed for one namespace has no right to read them.
    #[arg(long, env = "BUILT_IN_PROFILES_ONLY", action = ArgAction::Set, value_parser = BoolishValueParser::new(),
        num_args = 0..=1, require_equals = true, default_value = "false", default_missing_value = "true")]
    pub built_in_profiles_only: bool,

    /// DNS domain of the Kubernetes cluster, as it appears in the names of members.
    #[arg(long, env = "CLUSTER_DOMAIN", default_value = "cluster.local", value_parser = StringValueParser::new().map(|text| domain(&text)))]
    pub cluster_domain: String,

    /// Kubeconfig file. Without it, the operator uses the service account of its pod. To try the operator on your own
    /// machine, forward the port of Prometheus, and run `cargo run --release -p metric-autoscaler -- --kubeconfig
    /// ~/.kube/config --prometheus-url http://localhost:9090 --lease-namespace default`. Do not do this beside an
    /// installed operator: the two would not know of each other.
    #[arg(long, env = "KUBECONFIG")]
    pub kubeconfig: Option<PathBuf>,

    /// Longest time for one request to the API server, in seconds.
    #[arg(long, env = "API_TIMEOUT", default_value = "5", value_parser = seconds)]
    pub api_timeout: Duration,

    /// Name of the Lease with which the replicas of the operator choose their leader.
    #[arg(long, env = "LEASE_NAME", default_value = "metric-autoscaler")]
    pub lease_name: String,

    /// Namespace of this Lease. Set it to the namespace in which the operator runs.
    #[arg(long, env = "POD_NAMESPACE", default_value = "metric-autoscaler")]
    pub lease_namespace: String,

    /// How long the lease is valid without a renewal, in seconds. The leader renews it after a third of this time. The
    /// value of `--api-timeout` may be at most 13/30 of the lease duration. Then every write ends before another replica takes over.
    #[arg(long, env = "LEASE_DURATION", default_value = "30", value_parser = seconds)]
    pub lease_duration: Duration,

    /// Name of this replica in the Lease. Without it, the host name. The operator always adds a random number.
    #[arg(long, env = "POD_NAME")]
    pub identity: Option<String>,

    /// Address for /metrics, /healthz and /readyz. Without it, port 8080 on all addresses, including IPv6 if the node
    /// has it.
    #[arg(long, env = "LISTEN_ADDRESS", value_parser = address)]
    pub listen_address: Option<SocketAddr>,

    /// Format of the log.
    #[arg(long, env = "LOG_FORMAT", default_value = "text", ignore_case = true)]
    pub log_format: LogFormat,

    /// What is logged. Examples: `info`, or `metric_autoscaler=debug` for one module. The notation is that of the Rust
    /// library tracing.
    #[arg(long, env = "LOG_LEVEL", default_value = "info", value_parser = StringValueParser::new().map(|text| level(&text)))]
    pub log_level: String,
}

/// The most that any autoscaler may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum MaxMode {
    /// Decide, and scale the targets.
    Active,
    /// Decide and report, but write nothing to any target.
    #[value(name = "dryrun", alias = "dry-run")]
    DryRun,
    /// Measure nothing and decide nothing.
    Paused,
}

/// Format of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Lines for people.
    Text,
    /// One JSON object per line.
    Json,
}

impl Args {
    /// From the command line, and for what it does not say from the variables of the process. A variable that holds nothing is not
    /// set: that is how files of variables leave one out.
    pub fn read(
        arguments: impl IntoIterator<Item = OsString>,
        variable: impl Fn(&OsStr) -> Option<OsString>,
    ) -> Result<Self, clap::Error> {
        let mut arguments: Vec<OsString> = arguments.into_iter().map(|argument| bare(&argument)).collect();
        let is_given = |flag: &str| {
            let mut given = arguments.iter().filter_map(|argument| argument.to_str());
            given.any(|argument| argument.split('=').next() == Some(flag))
        };
        let value = |flag: &Arg| Some(bare(&variable(flag.get_env()?)?)).filter(|value| !value.is_empty());
        let is_blank = |flag: &Arg| flag.get_env().and_then(&variable).is_some() && value(flag).is_none();
        // Clap would take blanks and quotes as they are. So it gets the values as flags; it still reads the variables, for its help.
        let command = Self::command().mut_args(|flag| {
            if is_blank(&flag) {
                flag.env(Resettable::Reset)
            } else {
                flag
            }
        });
        let flags = command.get_arguments().filter_map(|flag| {
            let name = format!("--{}", flag.get_long()?);
            let mut text = OsString::from(format!("{name}="));
            text.push(value(flag)?);
            (!is_given(&name)).then_some(text)
        });
        let flags: Vec<_> = flags.collect();
        // After `--help`, which reads no further.
        arguments.extend(flags);
        Self::from_arg_matches_mut(&mut command.try_get_matches_from(arguments)?)
    }
}

/// An argument or the value of a variable as it was meant. `--flag="value"` is that too, where no shell has taken the quotes away.
fn bare(text: &OsStr) -> OsString {
    let Some(text) = text.to_str() else {
        return text.to_owned();
    };
    match text.split_once('=') {
        Some((flag, value)) if flag.starts_with("--") => format!("{flag}={}", typed::bare(value)).into(),
        _ => typed::bare(text).into(),
    }
}

fn seconds(text: &str) -> Result<Duration, String> {
    let with_units = || text.parse::<SignedDuration>().map(|duration| duration.as_secs_f64());
    let seconds: f64 = text
        .parse()
        .or_else(|_| with_units())
        .map_err(|_| "write a number of seconds, such as 5 or 0.5".to_owned())?;
    if !(0.1..=86_400.0).contains(&seconds) {
        return Err("must be between 0.1 and 86400 seconds".to_owned());
    }
    Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string())
}

fn bytes(text: &str) -> Result<usize, String> {
    let quantity = text.trim_end_matches('B').parse::<Quantity>().ok();
    let bytes = quantity.and_then(|quantity| usize::try_from(quantity.nanos() / 1_000_000_000).ok());
    let bytes = bytes.filter(|bytes| *bytes > 0);
    bytes.ok_or_else(|| "write a number of bytes, such as 4194304 or 4Mi".to_owned())
}

fn address(text: &str) -> Result<SocketAddr, String> {
    let parsed = text.parse();
    parsed.map_err(|_| "write an IP address and a port, such as 0.0.0.0:8080 or [::]:8080".to_owned())
}

/// Names of members have it between dots of their own.
fn domain(text: &str) -> String {
    text.trim_matches('.').to_owned()
}

/// tracing takes `warning` for a module, and would log nothing else.
fn level(text: &str) -> String {
    text.replace("warning", "warn")
}

fn one_namespace(text: &str) -> Result<String, String> {
    if text.contains([',', ' ']) {
        return Err("write one namespace, or none for all of them".to_owned());
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_flags_are_consistent() {
        Args::command().debug_assert();
    }

    /// What the operator makes of a command line and a file of variables.
    fn read(flags: &[&str], variables: &[(&str, &str)]) -> Result<Args, clap::Error> {
        let variable = |name: &OsStr| {
            variables
                .iter()
                .find(|(known, _)| name == *known)
                .map(|(_, value)| value.into())
        };
        Args::read(["x"].iter().chain(flags).map(OsString::from), variable)
    }

    #[test]
    fn help_begins_with_what_the_program_is_for() {
        let help = Args::command().render_long_help().to_string();
        assert!(
            help.starts_with("Scales any workload of Kubernetes from PromQL"),
            "{help}"
        );
    }

    #[test]
    fn a_flag_wins_over_its_variable() {
        let variables = [
            ("PROMETHEUS_URL", "http://variable"),
            ("PROMETHEUS_HEADER", "A=variable"),
        ];
        let args = read(
            &["--prometheus-url", "http://flag", "--prometheus-header=A=flag"],
            &variables,
        )
        .unwrap();
        assert_eq!(args.prometheus_url.as_deref(), Some("http://flag"));
        assert_eq!(args.prometheus_header, ["A=flag"]);
        let args = read(&[], &variables).unwrap();
        assert_eq!(args.prometheus_url.as_deref(), Some("http://variable"));
        assert_eq!(args.prometheus_header, ["A=variable"]);
    }

    #[test]
    fn values_are_read_as_people_type_them() {
        let variables = [
            ("PROMETHEUS_URL", "\"http://prometheus:9090\""),
            ("PROMETHEUS_CA_FILE", " '/etc/ca.crt'\r\n"),
            ("QUERY_TIMEOUT", "1m30s"),
            ("MAX_ANSWER_BYTES", "8MiB"),
            ("MAX_MODE", "DryRun"),
            ("BUILT_IN_PROFILES_ONLY", "True"),
            ("LOG_LEVEL", "warning"),
        ];
        let args = read(&["--cluster-domain='example.org.'"], &variables).unwrap();
        assert_eq!(args.prometheus_url.as_deref(), Some("http://prometheus:9090"));
        assert_eq!(args.prometheus_ca_file, Some("/etc/ca.crt".into()));
        assert_eq!(args.query_timeout, Duration::from_secs(90));
        assert_eq!(args.max_answer_bytes, 8 << 20);
        assert_eq!(args.max_mode, MaxMode::DryRun);
        assert!(args.built_in_profiles_only);
        assert_eq!(args.cluster_domain, "example.org");
        assert_eq!(args.log_level, "warn");
    }

    #[test]
    fn a_switch_is_on_off_or_what_its_value_says() {
        let is_on = |flags: &[&str], value| {
            read(flags, &[("BUILT_IN_PROFILES_ONLY", value)])
                .unwrap()
                .built_in_profiles_only
        };
        assert!(is_on(&["--built-in-profiles-only"], "") && is_on(&[], "yes") && is_on(&[], "1"));
        assert!(!is_on(&[], "") && !is_on(&[], "no") && !is_on(&["--built-in-profiles-only=false"], "true"));
    }

    #[test]
    fn a_variable_that_holds_nothing_is_not_set() {
        let names = [
            "PROMETHEUS_URL",
            "PROMETHEUS_CA_FILE",
            "WATCH_NAMESPACE",
            "QUERY_TIMEOUT",
            "PROMETHEUS_HEADER",
        ];
        let args = read(&[], &names.map(|name| (name, ""))).unwrap();
        assert_eq!(
            (args.prometheus_url, args.prometheus_ca_file, args.namespace),
            (None, None, None)
        );
        assert_eq!(args.query_timeout, Duration::from_secs(10));
        assert!(args.prometheus_header.is_empty());
    }

    #[test]
    fn what_can_mean_several_things_is_refused_with_its_cause() {
        let table = [
            ("WATCH_NAMESPACE", "shop,blog", "one namespace"),
            ("LISTEN_ADDRESS", ":8080", "0.0.0.0:8080"),
            ("MAX_ANSWER_BYTES", "4 megabytes", "4Mi"),
            ("QUERY_TIMEOUT", "soon", "a number of seconds"),
            (
                "PROMETHEUS_CLIENT_KEY_FILE",
                "/etc/tls.key",
                "--prometheus-client-certificate-file",
            ),
        ];
        for (name, value, cause) in table {
            let error = read(&[], &[(name, value)]).unwrap_err().to_string();
            assert!(error.contains(cause), "{name}: {error}");
        }
    }

    #[test]
    fn durations_are_seconds_with_fractions() {
        let args = Args::parse_from(["x", "--min-interval", "0.5"]);
        assert_eq!(args.min_interval, Duration::from_millis(500));
        assert!(Args::try_parse_from(["x", "--min-interval", "-1"]).is_err());
        assert!(Args::try_parse_from(["x", "--query-timeout", "NaN"]).is_err());
    }
}
