//! One run: a cold start, rest, a step of all, and a load that moves. Of ours also a change of leader, and new lists.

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
use crate::figures::{CpuSeconds, Figures, Rest, Step, Time};
use crate::requests::Requests;
use crate::running::{self, Adapter};
use crate::usage::Usage;

/// That of all contenders.
const INTERVAL: Duration = Duration::from_secs(15);

/// From one replica.
const STEP_TO: u32 = 3;

/// How long ours and KEDA are waited for.
const DEADLINE: Duration = Duration::from_mins(6);

/// How long the HPA is, after a start and after a step. It may need many minutes, at an even pace: the rest is extrapolated.
const FIRST_PASS: Duration = Duration::from_secs(75);
const PATIENCE: Duration = Duration::from_secs(30);

/// So many autoscalers must fit the shipped memory limit, new lists included.
const LARGEST: u32 = 10_000;

/// Objects in one page of the operator's lists.
const PAGE: u32 = 100;

pub(crate) async fn run(contender: Contender, size: u32, operator: &Path) -> Result<Figures> {
    let cluster = Box::pin(Cluster::start(contender, size)).await?;
    let experiment = Experiment { cluster, size };
    let figures = if contender.is_ours() {
        Box::pin(experiment.of_ours(operator)).await?
    } else {
        Box::pin(experiment.of_the_hpa()).await?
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
    async fn of_ours(&self, program: &Path) -> Result<Figures> {
        let (cluster, mut figures) = (&self.cluster, Figures::default());
        cluster.create_autoscalers().await?;
        let (started, mut requests) = (Timestamp::now(), self.requests()?);
        let (began, first) = (Instant::now(), running::operator(cluster, program, "first")?);
        self.all_decided(&first).await;
        figures.first_decisions = Some(began.elapsed().as_secs_f64());
        let statuses = requests
            .writes(["metricautoscalers", "status"], self.size, DEADLINE)
            .await?;
        figures.cold_start = Time::of_rank(self.size, started, &statuses)?;
        timeout(DEADLINE, requests.calm(|_| true)).await??;

        // The next leader lists autoscalers that have a status, and all that follows is measured of it.
        let second = running::operator(cluster, program, "second")?;
        let peak = Usage::of(&[first.process.pid()])?.peak_mebibytes;
        let began = replace(&first, Signal::TERM, &second).await?;
        figures.handover = Some(began.elapsed().as_secs_f64());
        self.all_decided(&second).await;
        figures.handover_to_decisions = Some(began.elapsed().as_secs_f64());
        timeout(DEADLINE, self.requests()?.calm(|_| true)).await??;
        // The second evaluation after a start is not earlier.
        sleep(INTERVAL / 3).await;
        figures.rest = match cluster.contender {
            Contender::Plain => self.rest_with_a_late_scrape(&second).await?,
            _ => self.rest(&[second.process.pid()], None, INTERVAL).await?,
        };

        let leaders = self.leaders().await?;
        figures.step = self.step(&[second.process.pid()], DEADLINE).await?;
        ensure!(!figures.step.last.is_extrapolated, "the step has not ended");
        figures.step.given_up = Some(
            second
                .metric("metric_autoscaler_api_requests_total", r#"code="none""#)
                .await,
        );
        figures.step.changes_of_leader = Some(self.leaders().await? - leaders);
        if cluster.contender == Contender::Plain {
            // A value is written once a minute at most (R24). The lead is for the statuses of the step.
            figures.moving_requests = Some(self.moving(STEP_TO, 2 * INTERVAL, Duration::from_mins(1)).await?);
            if self.size >= LARGEST {
                self.force_new_lists().await?;
            }
        }
        figures.peak_mebibytes = peak.max(Usage::of(&[second.process.pid()])?.peak_mebibytes);
        if cluster.contender == Contender::Series {
            drop(second);
            figures.bare_client = Some(bare_client::fastest(cluster, STEP_TO).await?);
        } else if self.size <= 200 {
            // It is the length of the lease, whatever the size.
            let third = running::operator(cluster, program, "third")?;
            figures.crash = Some(replace(&second, Signal::KILL, &third).await?.elapsed().as_secs_f64());
        }
        Ok(figures)
    }

    async fn of_the_hpa(&self) -> Result<Figures> {
        let adapter = Box::pin(Adapter::start(&self.cluster)).await?;
        let mut requests = self.requests()?;
        let created = Timestamp::now();
        self.cluster.create_autoscalers().await?;
        let (began, first_pass, patience, period) = match self.cluster.contender {
            // It is at work from the first one on, its pace is not even, and it polls every 30 s.
            Contender::Keda => (created, DEADLINE, DEADLINE, 2 * INTERVAL),
            // No wait that we can afford would see the end of its first pass.
            Contender::Hpa if self.size > 1_000 => (Timestamp::now(), PATIENCE, PATIENCE, INTERVAL),
            _ => (Timestamp::now(), FIRST_PASS, PATIENCE, INTERVAL),
        };
        let controller = running::hpa_controller(&self.cluster)?;
        let pids = [adapter.pids(), vec![controller.pid()]].concat();
        let decided = requests
            .writes(["horizontalpodautoscalers", "status"], self.size, first_pass)
            .await?;
        // KEDA is still setting up for as long as it sends events.
        if self.cluster.contender == Contender::Keda {
            timeout(DEADLINE, requests.calm(|line| line.contains("/events"))).await??;
        }
        Ok(Figures {
            cold_start: Time::of_rank(self.size, began, &decided)?,
            rest: self.rest(&pids, Some(&adapter), period).await?,
            // It evaluates all in one burst. With this lead the step comes halfway between two.
            moving_requests: Some(self.moving(1, INTERVAL / 2, period).await?),
            step: self.step(&pids, patience).await?,
            peak_mebibytes: Usage::of(&pids)?.peak_mebibytes,
            ..Figures::default()
        })
    }

    fn requests(&self) -> Result<Requests> {
        Requests::from_now(&self.cluster.plane.audit_log_path())
    }

    /// It shows an autoscaler in its metrics once it has decided for it. To show thousands is work, so they are asked for seldom.
    async fn all_decided(&self, operator: &Operator) {
        let pause = Duration::from_micros(200) * self.size;
        eventually("a decision for each", DEADLINE, || async {
            sleep(pause).await;
            operator.metric("metric_autoscaler_autoscalers", "").await >= f64::from(self.size)
        })
        .await;
    }

    /// Requests are counted over two intervals before too, in the first of which scrapes fail.
    async fn rest_with_a_late_scrape(&self, operator: &Operator) -> Result<Rest> {
        let mut requests = self.requests()?;
        for is_failing in [true, false] {
            self.cluster.exporter.fail(is_failing);
            sleep(INTERVAL).await;
        }
        let rest = self.rest(&[operator.process.pid()], None, INTERVAL).await?;
        let requests = f64::from(requests.count(|_| true)?) / minutes(3 * INTERVAL);
        Ok(Rest { requests, ..rest })
    }

    async fn rest(&self, pids: &[u32], adapter: Option<&Adapter>, window: Duration) -> Result<Rest> {
        let queries = async || match adapter {
            Some(Adapter::Double(double)) => Ok(f64::from(u32::try_from(double.count(|_| true))?)),
            Some(Adapter::Keda(_)) | None => self.cluster.queries().await,
        };
        let (mut requests, asked, used) = (self.requests()?, queries().await?, Usage::of(pids)?);
        sleep(window).await;
        let (usage, minutes) = (Usage::of(pids)?, minutes(window));
        // These are left of a first pass that was not waited for.
        let is_at_rest = |line: &str| !(line.contains("/horizontalpodautoscalers/") && line.contains("/status"));
        Ok(Rest {
            requests: f64::from(requests.count(is_at_rest)?) / minutes,
            queries: (queries().await? - asked) / minutes,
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
        let percentile = |percent: u32| Time::of_rank((self.size * percent).div_ceil(100), began, &changes);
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
            control_plane: Usage::of(&[plane.api_server.pid(), plane.etcd.pid()])?.cpu_seconds,
            prometheus: Usage::of(&[prometheus.server.pid()])?.cpu_seconds,
            contender: Usage::of(contender)?.cpu_seconds,
        })
    }

    /// The last time at which it had not been answered.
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

    /// Requests in a minute while every load swings by 30 %, falling first, and no size has to change.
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

    /// Kills the API server and starts it again. Returns when the operator has listed all autoscalers and Deployments anew.
    async fn force_new_lists(&self) -> Result<()> {
        let (plane, leaders) = (&self.cluster.plane, self.leaders().await?);
        let kinds = [
            ("metricautoscalers", self.requests()?),
            ("deployments", self.requests()?),
        ];
        // A watch that has seen the newest revision would simply go on.
        plane.run(&["create", "namespace", "newer"]).await?;
        plane.api_server.start().await?;
        for (resource, mut requests) in kinds {
            let listed = timeout(DEADLINE, requests.pages(resource, self.size / PAGE)).await;
            listed.with_context(|| format!("the {resource} were not listed anew"))??;
        }
        // A new term begins with nothing, and would need less memory.
        ensure!(
            self.leaders().await? <= leaders,
            "the lease ran out while the API server started"
        );
        Ok(())
    }

    /// How often the lease has changed hands.
    async fn leaders(&self) -> Result<f64> {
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

/// Ends the leader once another replica stands by. Returns when that one leads, with the time of the signal.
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
