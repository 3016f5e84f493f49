//! The autoscalers under test (contenders).

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Contender {
    /// This operator, with a separate query for each autoscaler.
    #[default]
    Plain,
    /// This operator, with one shared query and `prometheus.series`.
    Series,
    /// The HPA controller with its default settings.
    Hpa,
    /// The HPA controller with an API rate limit that it never reaches.
    HpaRaised,
    /// KEDA and the HPA controller that it needs, with default settings.
    Keda,
}

impl Contender {
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Plain => "ours",
            Self::Series => "ours, series",
            Self::Hpa => "HPA",
            Self::HpaRaised => "HPA, raised",
            Self::Keda => "KEDA",
        }
    }

    pub(crate) const fn is_this_operator(self) -> bool {
        matches!(self, Self::Plain | Self::Series)
    }
}
