//! Runs a real program for each pod, and sends it real requests. Only cAdvisor is replaced: the test exports each
//! process's CPU time.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::f64::consts::TAU;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::http::{answer, pooled_client};
use autoscaler_testkit::packages::{cached, java_home, run};
use autoscaler_testkit::ports::free_address;
use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::{DEADLINE, eventually};
use futures::future::join_all;
use reqwest::{Client, RequestBuilder};
use rstest::rstest;

use super::{Scraped, TICK, follow_rise_and_fall, run_pods};
use crate::plugin::init::workloads::series_of;
use crate::plugin::init::{deploy, init};
use crate::shared::repository;
use crate::test_env::TestEnv;

/// The time in which the load rises from 20 to `PEAK` requests per second, and falls again.
const PERIOD: Duration = Duration::from_mins(6);
const PEAK: f64 = 100.0;

#[derive(Debug, Clone, Copy)]
enum Server {
    Prometheus,
    /// Its HTTP gateway turns each request into a gRPC call.
    Etcd,
    /// `Shop.java`, with Micrometer's Prometheus registry.
    Jvm,
}

struct Pod {
    address: SocketAddr,
    pid: u32,
    _scraped: Scraped,
    _process: Box<dyn Any>,
}

impl Server {
    async fn start(self, env: &TestEnv, client: &Client, pod: &str) -> Pod {
        let log = env.directory.join(format!("{pod}.log"));
        let spawn = |address, spec: &ProcessSpec| -> (_, _, Box<dyn Any>) {
            let process = Process::spawn(spec).unwrap();
            (address, process.pid(), Box::new(process))
        };
        let (address, pid, process): (_, _, Box<dyn Any>) = match self {
            Self::Prometheus => {
                let server = Prometheus::start(PrometheusOptions::default()).await.unwrap();
                (server.address(), server.server.pid(), Box::new(server))
            }
            Self::Etcd => {
                let (address, peer) = (free_address(), free_address());
                let program = Versions::default().locate(Program::Etcd).unwrap();
                spawn(
                    address,
                    &ProcessSpec::new(pod, program, log).args([
                        format!("--data-dir={}", env.directory.join(pod).display()),
                        format!("--listen-client-urls=http://{address}"),
                        format!("--advertise-client-urls=http://{address}"),
                        format!("--listen-peer-urls=http://{peer}"),
                        format!("--initial-advertise-peer-urls=http://{peer}"),
                        format!("--initial-cluster=default=http://{peer}"),
                        "--unsafe-no-fsync".to_owned(),
                    ]),
                )
            }
            Self::Jvm => {
                let (java, jars) = tokio::task::spawn_blocking(java_and_jars).await.unwrap();
                let (address, source) = (
                    free_address(),
                    repository().join("tests/apiserver/suites/init/Shop.java"),
                );
                spawn(
                    address,
                    &ProcessSpec::new(pod, java, log).args([
                        "-Xmx96m".to_owned(),
                        "-XX:+UseSerialGC".to_owned(),
                        "-XX:TieredStopAtLevel=1".to_owned(),
                        format!("--class-path={}/*", jars.display()),
                        source.display().to_string(),
                        address.port().to_string(),
                    ]),
                )
            }
        };
        eventually("the pod serves", DEADLINE, || answer(self.request(client, address))).await;
        Pod {
            address,
            pid,
            _scraped: Scraped::new(env, address, Some(pod)),
            _process: process,
        }
    }

    fn request(self, client: &Client, address: SocketAddr) -> RequestBuilder {
        match self {
            Self::Etcd => client
                .post(format!("http://{address}/v3/kv/put"))
                .body(r#"{"key": "a2V5", "value": "a2V5"}"#),
            Self::Jvm => client.get(format!("http://{address}/price")),
            Self::Prometheus => client.get(format!(
                "http://{address}/api/v1/query?query=sum_over_time(vector(1)[5m:1s])"
            )),
        }
    }
}

/// Returns the program `java` and the directory with Micrometer, and downloads them on first use.
fn java_and_jars() -> (PathBuf, PathBuf) {
    let jars = cached("micrometer-1.18.1", |root| {
        let output = format!("-DoutputDirectory={}", root.display());
        let pom = repository().join("tests/apiserver/suites/init/pom.xml");
        run(Command::new("mvn")
            .args(["--quiet", "dependency:copy-dependencies", &output, "--file"])
            .arg(pom))
    });
    (java_home().unwrap().join("bin/java"), jars.unwrap())
}

/// Returns the CPU seconds of a process. Linux counts them in hundredths.
fn cpu_seconds(pid: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ');
    fields
        .skip(11)
        .take(2)
        .map(|ticks| ticks.parse::<f64>().unwrap() / 100.0)
        .sum()
}

/// Returns the requests per second in the minute that has the most of these times.
fn busiest_minute(times: &[Instant]) -> f64 {
    let count =
        |(first, start): (usize, &Instant)| times[first..].partition_point(|at| *at - *start < Duration::from_mins(1));
    f64::from(u32::try_from(times.iter().enumerate().map(count).max().unwrap()).unwrap()) / 60.0
}

#[rstest]
#[tokio::test]
#[ignore = "takes a quarter of an hour: make test-init"]
async fn autoscaler_of_a_real_program_follows_a_rise_and_a_fall(
    #[values(Server::Prometheus, Server::Etcd, Server::Jvm)] server: Server,
) {
    if matches!(server, Server::Jvm) {
        // The first download can take longer than the wait for the pods.
        tokio::task::spawn_blocking(java_and_jars).await.unwrap();
    }
    let options = PrometheusOptions::default().with_scrape_interval(Duration::from_secs(3));
    let env = TestEnv::with_prometheus(&format!("init-{server:?}").to_lowercase(), options).await;
    deploy(&env, "Deployment", 2).await;
    let client = pooled_client();
    let (load, pods) = (Cell::new(0.0), RefCell::new(BTreeMap::<String, Pod>::new()));
    let cadvisor = Exporter::start();
    let _scraped = Scraped::new(&env, cadvisor.address(), None);
    let served = RefCell::new(Vec::new());
    let send = async {
        let (mut pace, mut due, mut sent) = (tokio::time::interval(TICK), 0.0, 0);
        loop {
            pace.tick().await;
            let mut requests = Vec::new();
            due += load.get() * TICK.as_secs_f64();
            for (name, pod) in &*pods.borrow() {
                let series = series_of(
                    "container_cpu_usage_seconds_total{OWN,container='main'}",
                    &env.namespace,
                    name,
                );
                cadvisor.set(&series, cpu_seconds(pod.pid));
            }
            let addresses: Vec<_> = pods.borrow().values().map(|pod| pod.address).collect();
            while due >= 1.0 {
                (due, sent) = (due - 1.0, sent + 1);
                requests.push(answer(server.request(&client, addresses[sent % addresses.len()])));
            }
            // A request fails if its pod has just been removed.
            let responses = join_all(requests).await;
            served
                .borrow_mut()
                .extend(responses.iter().flatten().map(|_| Instant::now()));
        }
    };
    let story = async {
        eventually("both pods run", DEADLINE, || async { pods.borrow().len() == 2 }).await;
        let (began, mut pace) = (Instant::now(), tokio::time::interval(TICK));
        while began.elapsed() < PERIOD {
            let phase = TAU * began.elapsed().div_duration_f64(PERIOD);
            load.set(20.0 + (PEAK - 20.0) * (1.0 - phase.cos()) / 2.0);
            pace.tick().await;
        }
        let printed = init(&env, &env.prometheus, "deployment/web").await;
        // The query must count each request once. On a busy machine, the requests are not sent as evenly as planned.
        let share = printed.target() / (busiest_minute(&served.borrow()) / 2.0);
        assert!((0.85..1.03).contains(&share), "{}", printed.yaml);
        follow_rise_and_fall(&env, "Deployment", &printed, &load, printed.target()).await;
    };
    tokio::select! {
        _ = run_pods(&env, &pods, async |pod| server.start(&env, &client, pod).await) => {}
        () = send => {}
        () = story => {}
    }
}
