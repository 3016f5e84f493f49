//! The commands and the autoscalers of each queue system.

use std::path::Path;
use std::sync::LazyLock;

use acceptance::docs::marked;
use autoscaler_testkit::queues::{QueuePrograms, scripts};
use serde_json::{Value, json};

use crate::plugin::{autoscalers, mas};

static PROGRAMS: LazyLock<QueuePrograms> = LazyLock::new(|| QueuePrograms::locate().unwrap());

/// Installs the programs if they are missing. This blocks the test's runtime, so no request may be in flight.
pub(super) fn install_programs() {
    LazyLock::force(&PROGRAMS);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum System {
    Celery,
    Kafka,
    Rabbitmq,
    Rq,
}

/// An exporter's name, its port and its command.
pub(super) type Exporter = (&'static str, u16, Vec<String>);

/// Splits a command line whose first word is a program in `directory`. `@` stands for the directory of the scripts.
fn command(directory: &Path, line: &str) -> Vec<String> {
    let script = |word: &str| word.replace("@/", &format!("{}/", scripts().display()));
    let mut words: Vec<_> = line.split(' ').map(script).collect();
    words[0] = directory.join(&words[0]).display().to_string();
    words
}

impl System {
    fn python(self, line: &str) -> Vec<String> {
        let directory = if self == Self::Rq {
            &PROGRAMS.rq
        } else {
            &PROGRAMS.clients
        };
        command(directory, line)
    }

    pub(super) fn broker(self) -> Vec<String> {
        let text = |path: &Path| path.display().to_string();
        let shell = |script, arguments: &[String]| [&command(Path::new("/bin"), script), arguments].concat();
        match self {
            Self::Celery | Self::Rq => command(
                &PROGRAMS.servers,
                "bin/valkey-server --bind $(POD_IP) --protected-mode no --dir $(DATA)",
            ),
            Self::Rabbitmq => shell("sh @/rabbitmq.sh", &[text(&PROGRAMS.servers)]),
            Self::Kafka => shell("sh @/kafka.sh", &[text(&PROGRAMS.java), text(&PROGRAMS.kafka)]),
        }
    }

    /// Returns the exporters that run in pods of their own. RabbitMQ has none.
    pub(super) fn exporters(self) -> Vec<Exporter> {
        let redis = vec![
            PROGRAMS.redis_exporter.display().to_string(),
            "--redis.addr=$(BROKER):6379".to_owned(),
            "--web.listen-address=$(POD_IP):9121".to_owned(),
            "--check-single-keys=rq:queue:default,celery,unacked".to_owned(),
        ];
        let rq = self.python("rq-exporter --host $(POD_IP) --redis-host $(BROKER)");
        let flower = self.python(&format!(
            "celery --app celery_jobs flower --address=$(POD_IP) --purge_offline_workers={}",
            300.0 / super::SPEED
        ));
        match self {
            Self::Rq => vec![("redis-exporter", 9121, redis), ("rq-exporter", 9726, rq)],
            Self::Celery => vec![("redis-exporter", 9121, redis), ("flower", 5555, flower)],
            Self::Kafka => vec![("kafka-exporter", 9308, self.python("python @/kafka_exporter.py"))],
            Self::Rabbitmq => Vec::new(),
        }
    }

    pub(super) fn worker(self) -> Vec<String> {
        self.python(match self {
            Self::Rq => {
                let rq = self.python("rq worker --quiet --with-scheduler --url redis://$BROKER:6379").join(" ");
                let line = format!("exec {rq} --name $POD_NAME.$(date +%s)");
                return vec!["/bin/sh".to_owned(), "-c".to_owned(), line];
            }
            Self::Celery => "celery --app celery_jobs worker --concurrency 1 --hostname celery@$(POD_NAME) --without-mingle --without-gossip",
            Self::Rabbitmq => "python @/consume.py rabbitmq",
            Self::Kafka => "python @/consume.py kafka",
        })
    }

    pub(super) fn producer(self) -> Vec<String> {
        self.python(&format!("python @/produce.py {}", format!("{self:?}").to_lowercase()))
    }

    /// Returns the mean duration of a short job. RQ and Celery cost too much CPU for many jobs a second.
    pub(super) fn job_seconds(self) -> f64 {
        match self {
            Self::Celery | Self::Rq => 2.5,
            Self::Kafka | Self::Rabbitmq => 1.0,
        }
    }

    /// Returns the series of the running jobs that the guide uses, each with its exporter.
    pub(super) fn running_series(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Celery => &[
                (
                    "flower",
                    r#"flower_worker_number_of_currently_executing_tasks{worker="celery@worker-old-0"}"#,
                ),
                ("flower", r#"flower_worker_online{worker="celery@worker-old-0"}"#),
            ],
            Self::Rq => &[("rq-exporter", r#"rq_jobs{queue="default",status="JobStatus.STARTED"}"#)],
            Self::Kafka | Self::Rabbitmq => &[],
        }
    }

    pub(super) fn guide_object(self, is_long: bool) -> Vec<String> {
        match (self, is_long) {
            (Self::Rq, false) => marked("queue-rq"),
            (Self::Rq, true) => marked("queue-rq-long"),
            (Self::Celery, false) => marked("queue-celery"),
            (Self::Celery, true) => marked("queue-celery-long"),
            (Self::Rabbitmq, _) => marked("queue-rabbitmq"),
            (Self::Kafka, _) => marked("queue-kafka"),
        }
    }

    /// Returns the spec that `convert` writes for KEDA's trigger, with its default threshold unless `more` sets one.
    pub(super) async fn converted_spec(self, more: Value) -> Value {
        let (kind, mut metadata) = match self {
            Self::Rq => ("redis", json!({"listName": "rq:queue:default"})),
            Self::Celery => ("redis", json!({"listName": "celery"})),
            // Over HTTP, KEDA counts the prefetched messages too.
            Self::Rabbitmq => ("rabbitmq", json!({"queueName": "jobs", "host": "http://broker"})),
            Self::Kafka => ("kafka", json!({"consumerGroup": "billing", "topic": "orders"})),
        };
        json_patch::merge(&mut metadata, &more);
        let triggers = json!([{"type": kind, "metadata": metadata}]);
        let spec = json!({"scaleTargetRef": {"name": "worker"}, "maxReplicaCount": 20, "triggers": triggers});
        let object = json!({"kind": "ScaledObject", "metadata": {"name": "worker"}, "spec": spec});
        let (code, output, errors) = mas(&["convert", "-f", "-"], object.to_string().as_bytes()).await;
        assert_eq!(code, 0, "{errors}");
        let mut spec = autoscalers(&output).remove(0)["spec"].take();
        spec["mode"] = json!("Active");
        spec
    }
}
