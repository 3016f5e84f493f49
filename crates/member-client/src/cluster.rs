//! The input that the operator reads from the API server: a `StatefulSet`, its pods, and the credential for them.

use std::fmt;
use std::net::IpAddr;

use reqwest::header::HeaderValue;

use crate::tls::Tls;

/// The maximum length of a credential, in bytes. A longer value is almost certainly a mistake.
const MAX_SECRET: usize = 4 << 10;

/// A `StatefulSet` and its pods. The pods receive the credential, so `pods` must list only pods whose owner reference
/// has the `StatefulSet`'s UID.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// The namespace of the `StatefulSet`.
    pub namespace: String,
    /// Name of the `StatefulSet`.
    pub target: String,
    /// The `spec.serviceName` of the `StatefulSet`.
    pub service: String,
    /// Domain of the Kubernetes cluster, such as `cluster.local`.
    pub domain: String,
    /// The pods, at most one per ordinal.
    pub pods: Vec<Pod>,
    /// The credential for each request, if the profile uses one and the namespace has one.
    pub credential: Option<Credential>,
    /// The CA and the client certificate, if the profile requires TLS.
    pub tls: Option<Tls>,
}

/// A pod of the `StatefulSet`.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact about the pod")]
pub struct Pod {
    /// The pod's name.
    pub name: String,
    /// The ordinal at the end of the pod's name.
    pub ordinal: u32,
    /// The pod's UID.
    pub uid: String,
    /// The pod's IP, once it is assigned.
    pub ip: Option<IpAddr>,
    /// Whether the pod uses `hostNetwork`. Such a pod gets no requests, because any process on the node could listen at
    /// its IP.
    pub host_network: bool,
    /// Whether the pod is Ready and not terminating.
    pub is_ready: bool,
    /// Whether the pod is being deleted.
    pub is_terminating: bool,
    /// Whether requests to this pod omit the credential. A new pod might not know the credential yet (M22).
    pub is_credential_withheld: bool,
    /// The containers that the kubelet has reported so far.
    pub containers: Vec<Container>,
}

/// One container of a pod.
#[derive(Debug, Clone)]
pub struct Container {
    /// The container's name.
    pub name: String,
    /// Whether the kubelet reports the container as running.
    pub is_running: bool,
}

/// The full value of the profile's credential header. `Debug` output hides it.
#[derive(Clone)]
pub struct Credential(HeaderValue);

/// Why a secret cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CredentialError {
    /// The secret is empty.
    #[error("failed to use the credential: it is empty")]
    Empty,
    /// The secret exceeds the length limit.
    #[error("failed to use the credential: it is longer than {MAX_SECRET} bytes")]
    TooLong,
    /// The secret contains characters that are invalid in an HTTP header.
    #[error("failed to use the credential: it is not a valid HTTP header value")]
    NotAHeader,
}

impl Credential {
    /// Validates a secret and wraps it, unchanged, as a header value.
    pub fn new(secret: &[u8]) -> Result<Self, CredentialError> {
        if secret.is_empty() {
            return Err(CredentialError::Empty);
        }
        if secret.len() > MAX_SECRET {
            return Err(CredentialError::TooLong);
        }
        let mut value = HeaderValue::from_bytes(secret).map_err(|_| CredentialError::NotAHeader)?;
        value.set_sensitive(true);
        Ok(Self(value))
    }

    pub(crate) fn value(&self) -> HeaderValue {
        self.0.clone()
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Credential")
    }
}

impl Cluster {
    pub(crate) fn pod(&self, ordinal: u32) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.ordinal == ordinal)
    }

    /// Returns the pod name for an ordinal, whether or not the pod exists.
    pub(crate) fn pod_name(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.target)
    }
}

impl Pod {
    /// Returns whether the kubelet reports the member's container as not running. If the pod has no container of that
    /// name, all its containers must be stopped. A pod without container statuses counts as stopped.
    pub(crate) fn is_reported_stopped(&self, container: Option<&str>) -> bool {
        match self
            .containers
            .iter()
            .find(|known| Some(known.name.as_str()) == container)
        {
            Some(member) => !member.is_running,
            None => !self.containers.iter().any(|known| known.is_running),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_header_value_is_rejected_as_credential() {
        let error = |secret: &[u8]| Credential::new(secret).unwrap_err();
        assert_eq!(error(b""), CredentialError::Empty);
        assert_eq!(error(b"a\nb"), CredentialError::NotAHeader);
        assert_eq!(error(&[b'a'; MAX_SECRET + 1]), CredentialError::TooLong);
    }

    #[test]
    fn debug_output_hides_the_credential() {
        let credential = Credential::new(b"hunter2").unwrap();
        assert_eq!(
            format!("{credential:?} {:?}", Some(&credential)),
            "Credential Some(Credential)"
        );
        assert!(!format!("{:?}", credential.value()).contains("hunter2"));
    }
}
