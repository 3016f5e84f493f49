//! One source as the operator sees it: queries become readings, and readings are probed before a change of size.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use autoscaler_core::{Cause, Evidence, Failure, FailureClass, Quantity, Reading};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Instant, timeout_at};

use crate::answer::{self, Answer, Indexed, OfPods, OwnSeries, Value};
use crate::back_off::BackOff;
use crate::checks::{self, Checked, ProbeContext};
use crate::health::Health;
use crate::observer::{Observer, Outcome, RequestKind, Silent};
use crate::plan::{PlanError, PlannedQuery};
use crate::share::{Asked, Sent, Share, Sharing};
use crate::slots::Slots;
use crate::source::{NAMESPACE, Raw, Size, Source, SourceConfig, SourceError};

mod many;
mod probing;
mod waking;

use probing::Probes;

/// How old a shared answer may be: half the shortest interval, so that no autoscaler is ever given the answer to its
/// own previous evaluation, and far below the interval of any scrape.
const SHARED_AGE: Duration = Duration::from_millis(500);
/// How old the proof of an absence may be: whether `up` exists does not change from one query to the next.
const PROOF_AGE: Duration = Duration::from_secs(10);
/// Longer answers are not kept for others.
const LARGEST_KEPT_SERIES: usize = 64;

type Answered = Result<Arc<Indexed>, Failure>;

/// The result of one metric at one evaluation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measured {
    /// The result, and why an absence does not count as 0.
    pub checked: Checked,
    /// Whether the result is +Inf, which the reading does not distinguish from NaN.
    pub is_infinite: bool,
}

/// A client of one source. Sources share nothing, so that one which hangs delays no other.
#[derive(Debug)]
pub struct Prometheus {
    requests: Arc<Requests>,
    answers: Arc<Share<Answered>>,
    for_many: Arc<Share<Answered>>,
    /// The clients of namespaces, while somebody holds them.
    tenants: Mutex<HashMap<String, Weak<Self>>>,
}

/// What a request needs, whoever polls it.
#[derive(Debug)]
struct Requests {
    source: Arc<Source>,
    slots: Arc<Slots>,
    namespace: String,
    back_off: BackOff,
    health: Health,
    observer: Arc<dyn Observer>,
}

impl Prometheus {
    /// A client, with its files read once. Fails where the operator should not start: a URL, header or file that
    /// cannot be used. Nothing is sent.
    pub fn new(config: SourceConfig) -> Result<Self, SourceError> {
        Self::observed(config, Arc::new(Silent))
    }

    /// A client whose requests are counted.
    pub fn observed(config: SourceConfig, observer: Arc<dyn Observer>) -> Result<Self, SourceError> {
        let source = Source::new(config)?;
        let slots = Slots::new(source.max_concurrent());
        Ok(Self::over(Arc::new(source), Arc::new(slots), observer, NAMESPACE))
    }

    /// The client for the autoscalers of a namespace. Where the source is told the namespace, each has its own answers, and its own
    /// record of failures and rests: a tenant that is refused or over its quota is none of the others' business. Connections and slots
    /// are the source's.
    pub fn for_namespace(self: &Arc<Self>, namespace: &str) -> Arc<Self> {
        let Requests {
            source,
            slots,
            observer,
            ..
        } = &*self.requests;
        if !source.has_tenants() {
            return Arc::clone(self);
        }
        let mut tenants = self.tenants.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(tenant) = tenants.get(namespace).and_then(Weak::upgrade) {
            return tenant;
        }
        if tenants.len() == tenants.capacity() {
            tenants.retain(|_, tenant| tenant.strong_count() > 0);
        }
        let tenant = Arc::new(Self::over(source.clone(), slots.clone(), observer.clone(), namespace));
        tenants.insert(namespace.to_owned(), Arc::downgrade(&tenant));
        tenant
    }

    fn over(source: Arc<Source>, slots: Arc<Slots>, observer: Arc<dyn Observer>, namespace: &str) -> Self {
        Self {
            requests: Arc::new(Requests {
                source,
                slots,
                namespace: namespace.to_owned(),
                back_off: BackOff::default(),
                health: Health::default(),
                observer,
            }),
            answers: Share::new(),
            for_many: Share::new(),
            tenants: Mutex::default(),
        }
    }

    /// Reads a query once, without any check.
    pub async fn read(&self, query: &PlannedQuery, deadline: Instant) -> Reading {
        match self.result(query, None, deadline).await {
            Ok((_, result)) => result.reading,
            Err(reading) => reading,
        }
    }

    /// Reads a metric, and proves an absence that is to count as 0 (R4). A number is not probed yet.
    ///
    /// `pods` are the names of the target's pods, for a metric with `perPod`.
    pub async fn measure(
        &self,
        query: &PlannedQuery,
        pods: &BTreeSet<&str>,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Measured {
        let own = own_series(context, pods);
        let (answer, result) = match self.result(query, own, deadline).await {
            Ok(found) => found,
            Err(reading) => {
                return Measured {
                    checked: reading.into(),
                    is_infinite: false,
                };
            }
        };
        let is_infinite = answer.is_infinite(own);
        // If only other pods have series, the labels may be wrong, or the scrape of the target's pods.
        let has_only_others = matches!(result.reading, Reading::Missing { .. })
            && matches!(&answer.value, Value::Vector(series) if !series.is_empty());
        let may_be_zero = !(answer.warned || is_infinite || has_only_others && context.is_checked);
        let probes = Probes::new(self, query, context, None, deadline);
        let checked = checks::after_query(&probes, query.plan().ok(), result, may_be_zero, context).await;
        Measured {
            checked: probes.with_warnings(checked),
            is_infinite,
        }
    }

    /// Runs the data checks on a result, before it changes the replica count (R1, R2, R2a).
    ///
    /// A result is returned as it is if it has no number, was probed already, or cannot be probed.
    pub async fn probe(
        &self,
        query: &PlannedQuery,
        result: OfPods,
        context: &ProbeContext,
        deadline: Instant,
    ) -> Checked {
        let Ok(plan) = query.plan() else { return result.into() };
        let pods: Vec<String> = result.amounts.keys().cloned().collect();
        let pods = pods.iter().map(String::as_str).collect();
        let probes = Probes::new(self, query, context, own_series(context, &pods), deadline);
        let checked = Box::pin(checks::before_change(&probes, plan, result, context)).await;
        probes.with_warnings(checked)
    }

    /// Runs the data checks that need no target, and returns what they find.
    pub async fn inspect(&self, query: &PlannedQuery, context: &ProbeContext, deadline: Instant) -> Vec<Cause> {
        let Ok(plan) = query.plan() else { return Vec::new() };
        // Whatever the query returns, the probes are those that precede a change.
        let reading = Reading::Fresh {
            value: Quantity::ZERO,
            evidence: Evidence::Unprobed,
        };
        let probes = Probes::new(self, query, context, None, deadline);
        let found = checks::inspect(&probes, plan, &reading, context.max_sample_age).await;
        found.unwrap_or_else(|failure| vec![Cause::ProbeFailed(failure)])
    }

    /// Sends the user's query. Returns the reading instead if there is no response to read.
    async fn result(
        &self,
        query: &PlannedQuery,
        own: Option<OwnSeries<'_>>,
        deadline: Instant,
    ) -> Result<(Arc<Answer>, OfPods), Reading> {
        let (evidence, text) = (evidence(query)?, query.shared_text());
        let answer = self.ask_as(RequestKind::Query, query, &text, own, deadline).await;
        let answer = answer.map_err(|failure| Reading::Failed(explained(failure, query)))?;
        let result = answer.result(own, evidence);
        Ok((answer, result))
    }

    /// The answer to a query, or to another form of it: of that, the series that the query picks.
    async fn ask_as(
        &self,
        kind: RequestKind,
        query: &PlannedQuery,
        text: &Arc<str>,
        own: Option<OwnSeries<'_>>,
        deadline: Instant,
    ) -> Result<Arc<Answer>, Failure> {
        match query.pick() {
            Some(pick) => Ok(Arc::new(
                self.ask_for_many(kind, query, text, deadline).await?.of_query(pick)?,
            )),
            None if own.is_some() => self.ask_sized(kind, text, Size::Large, deadline).await,
            None => self.ask(kind, text, deadline).await,
        }
    }

    /// One question, shared with whoever asks the same, answered before the deadline or not at all.
    async fn ask(&self, kind: RequestKind, text: &Arc<str>, deadline: Instant) -> Result<Arc<Answer>, Failure> {
        self.ask_sized(kind, text, Size::Small, deadline).await
    }

    async fn ask_sized(
        &self,
        kind: RequestKind,
        text: &Arc<str>,
        size: Size,
        deadline: Instant,
    ) -> Result<Arc<Answer>, Failure> {
        let asked = self
            .answers
            .ask(text, sharing(kind), is_worth_keeping, self.request(kind, text, size));
        Ok(Arc::clone(&self.wait(kind, asked, deadline).await?.whole))
    }

    fn request(
        &self,
        kind: RequestKind,
        text: &Arc<str>,
        size: Size,
    ) -> impl FnOnce(Sent) -> BoxFuture<'static, Answered> {
        move |sent| {
            let (requests, text) = (Arc::clone(&self.requests), Arc::clone(text));
            async move { requests.send(kind, &text, size, &sent).await }.boxed()
        }
    }

    async fn wait(&self, kind: RequestKind, Asked { answer, joined }: Asked<Answered>, deadline: Instant) -> Answered {
        if joined {
            self.requests.observer.shared(kind);
        }
        timeout_at(deadline, answer)
            .await
            .unwrap_or(Err(Failure::of(FailureClass::Timeout)))
    }
}

fn own_series<'a>(context: &'a ProbeContext, pods: &'a BTreeSet<&'a str>) -> Option<OwnSeries<'a>> {
    Some(OwnSeries {
        labels: context.per_pod.as_ref()?,
        namespace: &context.namespace,
        pods,
    })
}

/// What a number of this query is given along, or the reading of one that is not even sent.
fn evidence(query: &PlannedQuery) -> Result<Evidence, Reading> {
    match query.plan() {
        Ok(_) => Ok(Evidence::Unprobed),
        Err(error) if error.refuses_the_text() => Err(not_sent(FailureClass::BadQuery, error)),
        Err(error) if error.is_passing() => Err(not_sent(FailureClass::Internal, error)),
        Err(_) => Ok(Evidence::Unprobeable),
    }
}

/// A query that is not even sent, with the sentence that says why.
fn not_sent(class: FailureClass, error: &PlanError) -> Reading {
    Reading::Failed(Failure::of(class).because(error.to_string()))
}

/// Of a query that the source refuses, what our own parser finds wrong with it: what the source says of it is never shown.
fn explained(failure: Failure, query: &PlannedQuery) -> Failure {
    if let Err(PlanError::NotParsed { why }) = query.plan()
        && failure.class == FailureClass::BadQuery
    {
        let words = format!("{}; likely cause: {why}", failure.class.describe());
        return failure.because(words);
    }
    failure
}

/// Who may share what. A probe never takes an answer that was given before it was asked for: something has just
/// changed, or is about to.
fn sharing(kind: RequestKind) -> Sharing {
    let answered = match kind {
        RequestKind::Query => Some(SHARED_AGE),
        RequestKind::Probe => None,
        RequestKind::Proof => Some(PROOF_AGE),
    };
    Sharing {
        answered,
        under_way: SHARED_AGE,
        not_before: None,
    }
}

fn is_worth_keeping(answered: &Answered) -> bool {
    answered.as_ref().is_ok_and(|answer| match &answer.whole.value {
        Value::Scalar(_) | Value::Other => true,
        Value::Vector(series) => series.len() <= LARGEST_KEPT_SERIES,
    })
}

impl Requests {
    /// One request, in its turn. Dropping it at any point ends it and gives back its slot.
    async fn send(self: Arc<Self>, kind: RequestKind, text: &str, size: Size, sent: &Sent) -> Answered {
        // A query that hangs for one tenant may be quick for the others.
        let question = format!("{} {text}", self.namespace);
        let _slot = self.slots.acquire(&question).await;
        let now = sent.now();
        if let Some(failure) = self.back_off.failure(text, now) {
            return Err(failure);
        }
        let record = Recorded {
            requests: &self,
            kind,
            question: &question,
            sent: now,
            ended: false,
        };
        let answered = match self.source.send(text, &self.namespace, size).await {
            Ok(raw) => self.read(text, &raw),
            Err(failure) => Err(failure),
        };
        record.end(&answered);
        answered
    }

    fn read(&self, text: &str, raw: &Raw) -> Answered {
        let answered = answer::parse(raw.status, &raw.body).map(Indexed::new).map(Arc::new);
        let back_off = |wanted| self.back_off.begin(text, raw.status, wanted, Instant::now());
        match raw.retry_after.and_then(back_off) {
            Some(failure) => answered.map_err(|_| failure),
            None => answered,
        }
    }
}

/// A request that is counted however it ends.
struct Recorded<'a> {
    requests: &'a Requests,
    kind: RequestKind,
    question: &'a str,
    sent: Instant,
    ended: bool,
}

impl Recorded<'_> {
    fn end(mut self, answered: &Answered) {
        self.ended = true;
        let Requests { slots, health, .. } = self.requests;
        match answered {
            Ok(_) => {
                slots.answered(self.question);
                health.answered(self.sent);
                self.observe(Outcome::Answered);
            }
            Err(failure) => {
                match failure.class {
                    FailureClass::Timeout => slots.silent(self.question, self.sent.elapsed()),
                    _ => slots.answered(self.question),
                }
                health.failed(self.sent, failure.class);
                self.observe(Outcome::Failed(failure.class));
            }
        }
    }

    fn observe(&self, outcome: Outcome) {
        self.requests.observer.finished(self.kind, outcome, self.sent.elapsed());
    }
}

impl Drop for Recorded<'_> {
    fn drop(&mut self) {
        if !self.ended {
            self.requests.slots.silent(self.question, self.sent.elapsed());
            self.requests.health.silent(self.sent);
            self.observe(Outcome::Abandoned);
        }
    }
}

#[cfg(test)]
mod tests;
