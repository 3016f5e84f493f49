//! Converts pod-hours to cores, memory and money.

use anyhow::{Context, Result};
use serde::Serialize;

use crate::replay::simulation::score::Score;
use crate::replay::timeline::Requests;

const HOURS_IN_A_MONTH: f64 = 730.0;

// The prices of requested resources. This is not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Copy, clap::Args, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::replay) struct Prices {
    /// The price of one requested core for an hour, in any currency. The table then shows savings a month
    #[arg(long = "core-hour-price", value_parser = price, value_name = "PRICE", requires = "gib_hour")]
    pub(super) core_hour: Option<f64>,
    /// The price of one requested GiB of memory for an hour
    #[arg(long = "gib-hour-price", value_parser = price, value_name = "PRICE", requires = "core_hour")]
    pub(super) gib_hour: Option<f64>,
}

/// What some pods cost. Cores and GiB are their requests, averaged over the period.
#[derive(Debug, Clone, Copy, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Cost {
    pub(super) pod_hours: f64,
    pub(super) cores: Option<f64>,
    pub(super) gib: Option<f64>,
    pub(super) money_per_month: Option<f64>,
}

impl Cost {
    pub(super) fn new(score: &Score, requests: Requests, prices: Prices) -> Self {
        let pods = score.pod_hours * 60.0 / score.minutes;
        let [cores, gib] = [requests.cores, requests.gib].map(|request| Some(request? * pods));
        let hourly = |amount: Option<f64>, price: Option<f64>| Some(amount? * price?);
        let money = sum(hourly(cores, prices.core_hour), hourly(gib, prices.gib_hour));
        Self {
            pod_hours: score.pod_hours,
            cores,
            gib,
            money_per_month: money.map(|money| money * HOURS_IN_A_MONTH),
        }
    }

    pub(super) fn times(self, factor: f64) -> Self {
        let times = |amount: Option<f64>| Some(amount? * factor);
        Self {
            pod_hours: self.pod_hours * factor,
            cores: times(self.cores),
            gib: times(self.gib),
            money_per_month: times(self.money_per_month),
        }
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            pod_hours: self.pod_hours + other.pod_hours,
            cores: sum(self.cores, other.cores),
            gib: sum(self.gib, other.gib),
            money_per_month: sum(self.money_per_month, other.money_per_month),
        }
    }

    /// Returns the amounts in the order in which they rank costs.
    pub(super) fn rank(self) -> [f64; 4] {
        [self.money_per_month, self.cores, self.gib, Some(self.pod_hours)].map(Option::unwrap_or_default)
    }
}

/// Adds the amounts that are known.
fn sum(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    one.into_iter().chain(other).reduce(|one, other| one + other)
}

fn price(text: &str) -> Result<f64> {
    let number = text.trim().replace(',', ".").parse().ok();
    let price = number.filter(|price: &f64| price.is_finite() && *price >= 0.0);
    price.context("write a number without a currency, such as 0.04")
}
