//! Computes the path and content of every generated file, without writing anything.

mod definition;
mod fields;
mod flags;
mod metrics;
mod reasons;
mod values;

use anyhow::Result;

/// One generated file.
pub(crate) struct Generated {
    /// The path, relative to the repository's root.
    pub path: &'static str,
    /// The file's content.
    pub text: String,
}

/// Returns all generated files.
pub(crate) fn all() -> Result<Vec<Generated>> {
    let autoscaler = autoscaler_api::schema::custom_resource_definition();
    let profile = autoscaler_api::schema::profile_definition();
    Ok(vec![
        Generated {
            path: "crds/metricautoscaler.dev_metricautoscalers.yaml",
            text: definition::yaml(&autoscaler)?,
        },
        Generated {
            path: "crds/metricautoscaler.dev_membershipprofiles.yaml",
            text: definition::yaml(&profile)?,
        },
        Generated {
            path: "docs/reference/metricautoscaler.md",
            text: fields::markdown(&fields::AUTOSCALER, &autoscaler)?,
        },
        Generated {
            path: "docs/reference/membershipprofile.md",
            text: fields::markdown(&fields::PROFILE, &profile)?,
        },
        Generated {
            path: "docs/reference/reasons.md",
            text: reasons::markdown(),
        },
        Generated {
            path: "docs/reference/flags.md",
            text: flags::markdown(),
        },
        Generated {
            path: "docs/reference/metrics.md",
            text: metrics::markdown()?,
        },
        Generated {
            path: "config/chart/README.md",
            text: values::markdown()?,
        },
    ])
}
