//! Looks up membership profiles by name. A `MembershipProfile` object overrides a built-in profile of the same name.
//!
//! The objects are watched and validated as they arrive, and `status_writer` reports the result in their status. If the
//! CRD is not installed or the RBAC permission is missing, only the built-in profiles are available.

mod status_writer;

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use autoscaler_api::profile::{ProfileSpec, Workload};
use autoscaler_api::status::MAX_STORED_PROFILE;
use autoscaler_api::{MembershipProfile, SpecError};
use autoscaler_member_client::{BUILT_IN, Compiled, built_in, built_in_for};
use kube::Client;
use kube::core::{ApiResource, DynamicObject};
use kube_runtime::watcher;
use tokio::sync::mpsc::UnboundedSender;
use tokio_util::sync::CancellationToken;

use self::status_writer::{StatusUpdate, StatusWriter};
use crate::api_server::cache::{Cache, Listing, WatchFailure};
use crate::api_server::guard::ApiGuard;
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::dynamic;
use crate::clock::Clock;

/// How long a lookup waits for the watch's initial list of `MembershipProfile` objects.
const FIRST_LIST: Duration = Duration::from_secs(10);

/// The interval for retrying the watch, because the CRD may be installed after the operator.
const WATCH_RETRY_INTERVAL: Duration = Duration::from_mins(5);

/// The built-in profiles by name. Each membership check looks one up, so they are serialized only once.
static BUILT_IN_PROFILES: LazyLock<HashMap<&str, Arc<CheckedProfile>>> = LazyLock::new(|| {
    let checked = |name| CheckedProfile::compiled(built_in(name)?).ok();
    let entry = |name| {
        (
            name,
            Arc::new(checked(name).expect("a built-in profile fits into a status")),
        )
    };
    BUILT_IN.map(entry).into()
});

/// A valid profile, with the copy of its spec that an operation stores in the status (M9).
#[derive(Debug)]
pub(crate) struct CheckedProfile {
    /// The compiled profile.
    pub compiled: Compiled,
    /// The profile's spec as JSON.
    pub text: String,
}

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProfileError {
    /// No profile has this name.
    #[error(
        "there is no MembershipProfile {name}, and no built-in profile has this name{}",
        .permission.as_ref().map_or(String::new(), |permission| format!("; {permission}"))
    )]
    NotFound {
        /// The requested name.
        name: String,
        /// The RBAC permission to list `MembershipProfile` objects, if the operator lacks it.
        permission: Option<MissingPermission>,
    },
    /// The profile is invalid.
    #[error("MembershipProfile {name} cannot be used: {why}")]
    NotAccepted {
        /// The profile's name.
        name: String,
        /// The invalid fields and their errors.
        why: String,
    },
    /// The watch has not listed the `MembershipProfile` objects, so it is unknown whether one has this name.
    #[error(
        "the operator has no current list of MembershipProfiles{}",
        .0.as_ref().map_or(String::new(), |failure| format!("; {failure}"))
    )]
    Unknown(Option<WatchFailure>),
}

impl CheckedProfile {
    /// Compiles a spec, and checks that it fits into an operation's status.
    fn new(spec: &ProfileSpec) -> Result<Self, Vec<SpecError>> {
        Self::compiled(Compiled::compile(spec)?).map_err(|fault| vec![fault])
    }

    fn compiled(compiled: Compiled) -> Result<Self, SpecError> {
        let text = serde_json::to_string(&compiled.stored_spec())
            .map_err(|error| SpecError::new("spec", error.to_string()))?;
        if text.chars().count() > MAX_STORED_PROFILE {
            let why = format!("is longer than {MAX_STORED_PROFILE} characters");
            return Err(SpecError::new("spec", why));
        }
        Ok(Self { compiled, text })
    }

    /// Compiles the copy of a profile that an operation has stored.
    pub(crate) fn stored(text: &str) -> Result<Self, ProfileError> {
        let name = "of the operation in progress";
        let spec = serde_json::from_str(text).map_err(|error| not_accepted(name, &error.to_string()))?;
        Self::new(&spec).map_err(|faults| not_accepted(name, &all(&faults)))
    }
}

fn not_accepted(name: &str, why: &str) -> ProfileError {
    let (name, why) = (name.to_owned(), why.to_owned());
    ProfileError::NotAccepted { name, why }
}

fn all(faults: &[SpecError]) -> String {
    let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
    faults.join("; ")
}

/// The result of validating a `MembershipProfile` object.
type Validated = Arc<Result<Arc<CheckedProfile>, Vec<SpecError>>>;

/// The available profiles: the watched `MembershipProfile` objects and the built-in profiles.
#[derive(Debug, Clone)]
pub(crate) struct Profiles {
    /// The watched `MembershipProfile` objects. `None` if the operator is limited to one namespace, because they are
    /// cluster-scoped.
    objects: Option<Arc<Cache<Validated>>>,
}

impl Profiles {
    /// Returns a set with only the built-in profiles.
    pub(crate) fn only_built_in() -> Self {
        Self { objects: None }
    }

    /// Returns the built-in profiles plus this one, for tests.
    #[cfg(test)]
    pub(crate) fn with(name: &str, spec: &ProfileSpec) -> Self {
        let objects = Cache::new(|_| None);
        objects.put("", name, Arc::new(CheckedProfile::new(spec).map(Arc::new)));
        objects.complete();
        let objects = Some(Arc::new(objects));
        Self { objects }
    }

    /// Starts tasks that watch `MembershipProfile` objects and write their status, until `stop` is cancelled.
    pub(crate) fn watch(client: &Client, guard: &ApiGuard, clock: &Clock, stop: &CancellationToken) -> Self {
        let (sender, updates) = tokio::sync::mpsc::unbounded_channel();
        let clock_of_watch = clock.clone();
        let objects = Arc::new(Cache::new(move |object| {
            Some(validate(object, &clock_of_watch, &sender))
        }));
        let resource = ApiResource::erase::<MembershipProfile>(&());
        let api = dynamic(client, &resource, None);
        let writer = StatusWriter::new(api.clone(), guard.clone(), updates);
        let (watched, stopped) = (objects.clone(), stop.clone());
        tokio::spawn(async move {
            let follow = async {
                loop {
                    let config = watcher::Config::default();
                    watched.follow_while_served(&resource, api.clone(), config).await;
                    watched.clear();
                    tokio::time::sleep(WATCH_RETRY_INTERVAL).await;
                }
            };
            stopped.run_until_cancelled(follow).await;
        });
        let stopped = stop.clone();
        tokio::spawn(async move { stopped.run_until_cancelled(writer.send()).await });
        Self { objects: Some(objects) }
    }

    /// Returns whether the profile `name` is known to have a digest other than `digest` (M9). Returns `false` while
    /// `MembershipProfile` objects cannot be listed, because an unchanged object with that name may still exist.
    pub(crate) async fn has_changed(&self, name: &str, digest: &str) -> bool {
        let present = self.get(name).await;
        if self
            .objects
            .as_ref()
            .is_some_and(|objects| objects.listing() == Listing::Forbidden)
        {
            return false;
        }
        match present {
            Ok(present) => present.compiled.machine().digest != digest,
            Err(ProfileError::NotFound { .. } | ProfileError::NotAccepted { .. }) => true,
            Err(ProfileError::Unknown(_)) => false,
        }
    }

    /// Returns the name of a profile without which a scale-down of this workload would lose data (M25).
    pub(crate) async fn needed_by(&self, workload: &Workload) -> Option<String> {
        if let Some(name) = built_in_for(workload) {
            return Some(name.to_owned());
        }
        let objects = self.objects.as_ref()?;
        // A list that keeps failing must not delay each scale-up.
        if objects.listing() == Listing::Pending(None) {
            objects.settled(FIRST_LIST).await;
        }
        let is_needed = |name: &String| match objects.get("", name).as_deref() {
            Some(Ok(profile)) => profile.compiled.spec().is_needed_by(workload),
            Some(Err(_)) | None => false,
        };
        let names = objects.names_if_at_most("", usize::MAX);
        names.into_iter().filter(is_needed).min()
    }

    /// Returns the `MembershipProfile` with this name or, if there is none, the built-in profile.
    pub(crate) async fn get(&self, name: &str) -> Result<Arc<CheckedProfile>, ProfileError> {
        let mut permission = None;
        if let Some(objects) = &self.objects {
            match objects.settled(FIRST_LIST).await {
                Listing::Done => {}
                Listing::Pending(failure) => return Err(ProfileError::Unknown(failure)),
                Listing::Stale(failure) => return Err(ProfileError::Unknown(Some(failure))),
                Listing::Forbidden => {
                    permission = Some(MissingPermission::to_read(
                        &ApiResource::erase::<MembershipProfile>(&()),
                    ));
                }
            }
            if let Some(validated) = objects.get("", name) {
                return (*validated).clone().map_err(|faults| not_accepted(name, &all(&faults)));
            }
        }
        BUILT_IN_PROFILES.get(name).cloned().ok_or_else(|| {
            let name = name.to_owned();
            ProfileError::NotFound { name, permission }
        })
    }
}

/// Validates a `MembershipProfile`, and queues a status update if its status does not show the result yet.
fn validate(object: &DynamicObject, clock: &Clock, sender: &UnboundedSender<StatusUpdate>) -> Validated {
    let spec = object.data.get("spec").cloned().unwrap_or_default();
    let validated = serde_json::from_value(spec)
        .map_err(|error| vec![SpecError::new("spec", error.to_string())])
        .and_then(|spec| CheckedProfile::new(&spec));
    let faults = validated.as_ref().err().map_or(&[][..], Vec::as_slice);
    if let Some(update) = StatusUpdate::new(object, faults, clock.now()) {
        // Sending fails only if the status writer has stopped, at the end of the leader's term.
        let _ = sender.send(update);
    }
    Arc::new(validated.map(Arc::new))
}

#[cfg(test)]
mod tests;
