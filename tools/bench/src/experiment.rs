//! One benchmark run: a cold start, the steady state, a load step on all services, and a fluctuating load. For this
//! operator it also measures a leader change and a relist.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use autoscaler_testkit::exporter::Shape;
use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::wait::eventually;
use jiff::Timestamp;
use tokio::time::{Instant, sleep, timeout};

use crate::bare_client;
use crate::cluster::{Cluster, OPERATOR, PER_REPLICA};
use crate::contender::Contender;
use crate::figures::{CpuSeconds, Figures, SteadyState, Step, Time};
use crate::requests::Requests;
use crate::running::{self, Adapter};
use crate::usage::Usage;

/// The evaluation interval of all contenders.
const INTERVAL: Duration = Duration::from_secs(15);

/// The replica count that the load step calls for. Services start with one replica.
const STEP_TO: u32 = 3;

/// The timeout for each phase of this operator and of KEDA.
const DEADLINE: Duration = Duration::from_mins(6);

/// How long to wait for the HPA's first pass. It can take many minutes at an even pace, so the rest is extrapolated.
const FIRST_PASS: Duration = Duration::from_secs(75);
/// How long to wait for the HPA after a load step before extrapolating.
const HPA_STEP_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of autoscalers that must fit in the shipped memory limit, including during a relist.
const LARGEST: u32 = 10_000;

/// The page size of the operator's list requests.
const PAGE: u32 = 100;

pub(crate) async fn run(contender: Contender, size: u32, operator: &Path) -> Result<Figures> {
    let cluster = Box::pin(Cluster::start(contender, size)).await?;
    let experiment = Experiment { cluster, size };
    let figures = if contender.is_this_operator() {
        Box::pin(experiment.measure_operator(operator)).await?
    } else {
        Box::pin(experiment.measure_hpa()).await?
    };
    Ok(Figures {
        contender,
        size,
        ..figures
    })
}

struct Experiment {
    cluster: Cluster,
    size: u32,
}

impl Experiment {
    async fn measure_operator(&self, program: &Path) -> Result<Figures> {
        let (cluster, mut figures) = (&self.cluster, Figures::default());
        cluster.create_autoscalers().await?;
        let (started, mut requests) = (Timestamp::now(), self.requests()?);
        let (began, first) = (Instant::now(), running::operator(cluster, program, "first")?);
        self.all_decided(&first).await;
        figures.first_decisions = Some(began.elapsed().as_secs_f64());
        let statuses = requests
            .writes(["metricautoscalers", "status"], self.size, DEADLINE)
            .await?;
        figures.cold_start = Time::at_rank(self.size, started, &statuses)?;
        timeout(DEADLINE, requests.wait_until_quiet(|_| true)).await??;

        // The second leader starts from autoscalers that already have a status. All later figures are measured on it.
        let second = running::operator(cluster, program, "second")?;
        let peak = Usage::read(&[first.process.pid()])?.peak_mebibytes;
        let began = replace(&first, Signal::TERM, &second).await?;
        figures.handover = Some(began.elapsed().as_secs_f64());
        self.all_decided(&second).await;
        figures.handover_to_decisions = Some(began.elapsed().as_secs_f64());
        timeout(DEADLINE, self.requests()?.wait_until_quiet(|_| true)).await??;
        // Wait for the second evaluation after the start, which comes no earlier than this.
        sleep(INTERVAL / 3).await;
        figures.rest = match cluster.contender {
            Contender::Plain => self.steady_state_with_failed_scrapes(&second).await?,
            _ => self.rest(&[second.process.pid()], None, INTERVAL).await?,
        };

        let lease_transitions = self.lease_transitions().await?;
        figures.step = self.step(&[second.process.pid()], DEADLINE).await?;
        ensure!(
            !figures.step.last.is_extrapolated,
            "the load step did not finish in time"
        );
        figures.step.given_up = Some(
            second
                .metric("metric_autoscaler_api_requests_total", r#"code="none""#)
                .await,
        );
        figures.step.changes_of_leader = Some(self.lease_transitions().await? - lease_transitions);
        if cluster.contender == Contender::Plain {
            // A metric value is written at most once a minute (R24). The lead time lets the step's status writes
            // finish.
            figures.moving_requests = Some(self.moving(STEP_TO, 2 * INTERVAL, Duration::from_mins(1)).await?);
            if self.size >= LARGEST {
                self.force_relist().await?;
            }
        }
        figures.peak_mebibytes = peak.max(Usage::read(&[second.process.pid()])?.peak_mebibytes);
        if cluster.contender == Contender::Series {
            drop(second);
            figures.bare_client = Some(bare_client::fastest(cluster, STEP_TO).await?);
        } else if self.size <= 200 {
            // Failover after a crash takes the lease duration at any fleet size, so only the smallest fleet measures
            // it.
            let third = running::operator(cluster, program, "third")?;
            figures.crash = Some(replace(&second, Signal::KILL, &third).await?.elapsed().as_secs_f64());
        }
        Ok(figures)
    }

    async fn measure_hpa(&self) -> Result<Figures> {
        let adapter = Box::pin(Adapter::start(&self.cluster)).await?;
        let mut requests = self.requests()?;
        let created = Timestamp::now();
        self.cluster.create_autoscalers().await?;
        let (began, first_pass, step_timeout, period) = match self.cluster.contender {
            // KEDA starts with the first `ScaledObject`, works at an uneven pace, and polls every 30 s.
            Contender::Keda => (created, DEADLINE, DEADLINE, 2 * INTERVAL),
            // Its first pass takes too long to wait for, so extrapolate early.
            Contender::Hpa if self.size > 1_000 => (Timestamp::now(), HPA_STEP_TIMEOUT, HPA_STEP_TIMEOUT, INTERVAL),
            _ => (Timestamp::now(), FIRST_PASS, HPA_STEP_TIMEOUT, INTERVAL),
        };
        let controller = running::hpa_controller(&self.cluster)?;
        let pids = [adapter.pids(), vec![controller.pid()]].concat();
        let decided = requests
            .writes(["horizontalpodautoscalers", "status"], self.size, first_pass)
            .await?;
        // KEDA is still setting up as long as it creates events.
        if self.cluster.contender == Contender::Keda {
            timeout(DEADLINE, requests.wait_until_quiet(|line| line.contains("/events"))).await??;
        }
        Ok(Figures {
            cold_start: Time::at_rank(self.size, began, &decided)?,
            rest: self.rest(&pids, Some(&adapter), period).await?,
            // The HPA evaluates all autoscalers in one burst. This lead time puts the step halfway between two bursts.
            moving_requests: Some(self.moving(1, INTERVAL / 2, period).await?),
            step: self.step(&pids, step_timeout).await?,
            peak_mebibytes: Usage::read(&pids)?.peak_mebibytes,
            ..Figures::default()
        })
    }

    fn requests(&self) -> Result<Requests> {
        Requests::from_now(&self.cluster.plane.audit_log_path())
    }

    /// Waits until the operator has made a decision for every autoscaler, which is when its metrics count it. Polls
    /// slowly, because rendering the metrics of thousands of autoscalers is expensive.
    async fn all_decided(&self, operator: &Operator) {
        let pause = Duration::from_micros(200) * self.size;
        eventually("a decision for each", DEADLINE, || async {
            sleep(pause).await;
            operator.metric("metric_autoscaler_autoscalers", "").await >= f64::from(self.size)
        })
        .await;
    }

    /// Measures the steady state, but counts API requests over two extra intervals. Scrapes fail during the first of
    /// them.
    async fn steady_state_with_failed_scrapes(&self, operator: &Operator) -> Result<SteadyState> {
        let mut requests = self.requests()?;
        for is_failing in [true, false] {
            self.cluster.exporter.fail(is_failing);
            sleep(INTERVAL).await;
        }
        let rest = self.rest(&[operator.process.pid()], None, INTERVAL).await?;
        let requests = f64::from(requests.count(|_| true)?) / minutes(3 * INTERVAL);
        Ok(SteadyState { requests, ..rest })
    }

    async fn rest(&self, pids: &[u32], adapter: Option<&Adapter>, window: Duration) -> Result<SteadyState> {
        let queries = async || match adapter {
            Some(Adapter::Simulated(double)) => Ok(f64::from(u32::try_from(double.count(|_| true))?)),
            Some(Adapter::Keda(_)) | None => self.cluster.queries().await,
        };
        let (mut requests, queries_before, used) = (self.requests()?, queries().await?, Usage::read(pids)?);
        sleep(window).await;
        let (usage, minutes) = (Usage::read(pids)?, minutes(window));
        // Exclude HPA status writes, which are left over from a first pass that was not waited for.
        let is_steady = |line: &str| !(line.contains("/horizontalpodautoscalers/") && line.contains("/status"));
        Ok(SteadyState {
            requests: f64::from(requests.count(is_steady)?) / minutes,
            queries: (queries().await? - queries_before) / minutes,
            cpu_seconds: (usage.cpu_seconds - used.cpu_seconds) / minutes,
            mebibytes: usage.resident_mebibytes,
        })
    }

    async fn step(&self, pids: &[u32], limit: Duration) -> Result<Step> {
        let mut requests = self.requests()?;
        self.cluster.step_to(STEP_TO).await;
        let (began, used) = (Timestamp::now(), self.cpu_seconds(pids)?);
        let asked = match self.cluster.contender {
            Contender::Series => Some(
                timeout(limit, self.next_query())
                    .await??
                    .duration_since(began)
                    .as_secs_f64(),
            ),
            _ => None,
        };
        let changes = requests.writes(["deployments", "scale"], self.size, limit).await?;
        let percentile = |percent: u32| Time::at_rank((self.size * percent).div_ceil(100), began, &changes);
        Ok(Step {
            asked,
            median: percentile(50)?,
            p99: percentile(99)?,
            last: percentile(100)?,
            cpu_seconds: self.cpu_seconds(pids)?.since(&used),
            ..Step::default()
        })
    }

    fn cpu_seconds(&self, contender: &[u32]) -> Result<CpuSeconds> {
        let Cluster { plane, prometheus, .. } = &self.cluster;
        Ok(CpuSeconds {
            control_plane: Usage::read(&[plane.api_server.pid(), plane.etcd.pid()])?.cpu_seconds,
            prometheus: Usage::read(&[prometheus.server.pid()])?.cpu_seconds,
            contender: Usage::read(contender)?.cpu_seconds,
        })
    }

    /// Waits for the next query, and returns the last time at which Prometheus had not served it yet.
    async fn next_query(&self) -> Result<Timestamp> {
        let (mut last, before) = (Timestamp::now(), self.cluster.queries().await?);
        loop {
            sleep(Duration::from_millis(100)).await;
            let now = Timestamp::now();
            if self.cluster.queries().await? > before {
                return Ok(last);
            }
            last = now;
        }
    }

    /// Returns the API requests per minute while every load oscillates by 30% (falling first) without requiring a
    /// scale.
    async fn moving(&self, replicas: u32, lead: Duration, window: Duration) -> Result<f64> {
        let full = f64::from(replicas * PER_REPLICA);
        let (middle, amplitude, period) = (0.85 * full, -0.15 * full, Duration::from_secs(50));
        self.cluster.set_load(&Shape::Sinusoid {
            middle,
            amplitude,
            period,
        });
        sleep(lead).await;
        let mut requests = self.requests()?;
        sleep(window).await;
        Ok(f64::from(requests.count(|_| true)?) / minutes(window))
    }

    /// Restarts the API server, and waits until the operator has relisted all autoscalers and Deployments.
    async fn force_relist(&self) -> Result<()> {
        let (plane, lease_transitions) = (&self.cluster.plane, self.lease_transitions().await?);
        let kinds = [
            ("metricautoscalers", self.requests()?),
            ("deployments", self.requests()?),
        ];
        // Create a newer revision first, because a watch at the latest revision would resume without a relist.
        plane.run(&["create", "namespace", "newer"]).await?;
        plane.api_server.start().await?;
        for (resource, mut requests) in kinds {
            let listed = timeout(DEADLINE, requests.pages(resource, self.size / PAGE)).await;
            listed.with_context(|| format!("the {resource} were not relisted"))??;
        }
        // A new leader term starts with empty state, which would understate peak memory.
        ensure!(
            self.lease_transitions().await? <= lease_transitions,
            "the Lease expired while the API server restarted"
        );
        Ok(())
    }

    /// Returns the number of Lease transitions so far.
    async fn lease_transitions(&self) -> Result<f64> {
        let command = [
            "get",
            "leases",
            "-n",
            OPERATOR,
            "-o=jsonpath={.items[0].spec.leaseTransitions}",
        ];
        Ok(self.cluster.plane.run(&command).await?.parse()?)
    }
}

/// Signals the leader once `next` is ready as a standby. Waits until `next` leads, and returns the time of the signal.
async fn replace(leader: &Operator, signal: Signal, next: &Operator) -> Result<Instant> {
    next.ready().await?;
    let began = Instant::now();
    leader.process.signal(signal)?;
    eventually("another replica leads", DEADLINE, || next.leads()).await;
    Ok(began)
}

fn minutes(duration: Duration) -> f64 {
    duration.as_secs_f64() / 60.0
}
