//! The control plane for the tests that would disturb the shared one. It has an authorization webhook and simulated
//! metrics APIs, and a test may replace its CRD. KEDA is never installed on it.

mod authorizer;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use autoscaler_testkit::metrics_api::{Answer, MetricRequest, MetricsApi};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use tokio::sync::{OnceCell, RwLock, RwLockWriteGuard};

use crate::shared::own_plane_with;
use crate::test_env::TestEnv;
pub(crate) use authorizer::Authorizer;

type Source = Box<dyn Fn(&MetricRequest) -> Answer + Send>;

/// The function that responds to metrics API requests, for each namespace.
static SOURCES: Mutex<BTreeMap<String, Source>> = Mutex::new(BTreeMap::new());

/// A lock on the installed CRD. Tests that need the released CRD take a read lock, and tests that replace it a write
/// lock.
static CRD: RwLock<()> = RwLock::const_new(());

/// A control plane, and the servers that its API server calls.
pub(crate) struct SecondPlane {
    pub(crate) plane: Arc<ControlPlane>,
    pub(crate) authorizer: Authorizer,
    pub(crate) metrics: MetricsApi,
}

impl SecondPlane {
    /// Returns the instance that the tests share, and starts it on first use.
    pub(crate) async fn shared() -> &'static Self {
        static SHARED: OnceCell<SecondPlane> = OnceCell::const_new();
        SHARED.get_or_init(|| Box::pin(Self::start())).await
    }

    /// Starts an instance. Its HPA controller has no default stabilization window, and can scale to zero.
    pub(crate) async fn start() -> Self {
        let mut options = PlaneOptions::default()
            .with_api_server_arg("--feature-gates=HPAScaleToZero=true")
            .with_controller_manager_arg("--feature-gates=HPAScaleToZero=true")
            .with_controller_manager_arg("--horizontal-pod-autoscaler-downscale-stabilization=0s");
        let authorizer = Authorizer::start();
        for argument in authorizer.arguments() {
            options = options.with_api_server_arg(argument);
        }
        let plane = own_plane_with(options).await;
        let answer = |asked: &MetricRequest| {
            let sources = SOURCES.lock().unwrap();
            sources
                .get(&asked.namespace)
                .map_or(Answer::Values(Vec::new()), |source| source(asked))
        };
        let metrics = MetricsApi::start(&plane, answer).await.unwrap();
        Self {
            plane,
            authorizer,
            metrics,
        }
    }

    /// Returns the second control plane for exclusive use. The caller may replace the CRD, and must restore it.
    pub(crate) async fn exclusive() -> (&'static Arc<ControlPlane>, RwLockWriteGuard<'static, ()>) {
        (&Self::shared().await.plane, CRD.write().await)
    }
}

impl TestEnv {
    /// Creates an environment on the second control plane, with the released CRD.
    pub(crate) async fn on_second_plane(name: &str) -> Self {
        let mut env = Self::on(&SecondPlane::shared().await.plane, name).await;
        env.crd_lock = Some(CRD.read().await);
        env
    }

    /// Sets the responses of the metrics APIs for this namespace.
    pub(crate) fn serve(&self, source: impl Fn(&MetricRequest) -> Answer + Send + 'static) {
        SOURCES.lock().unwrap().insert(self.namespace.clone(), Box::new(source));
    }
}
