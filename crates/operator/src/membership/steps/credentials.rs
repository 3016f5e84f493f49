//! Reads the credentials and certificates for members from the files `<namespace>.<name>` in `--credentials-dir`.
//!
//! The namespace in the file name keeps a tenant from using another namespace's credential. The operator has no RBAC
//! permission to read Secrets. The files are read again for every check, because they may have been rotated.

use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use autoscaler_member_client::{Compiled, Credential, Tls, TlsError};
use autoscaler_promql::user_input;

/// The maximum size of a credential file, in bytes.
const MAX_CREDENTIAL: u64 = 4096;
/// The maximum size of a PEM file, in bytes. It fits a few dozen CAs.
const MAX_CERTIFICATES: u64 = 64 << 10;

/// The file name suffixes, which match the keys of a Secret of type `kubernetes.io/tls`.
const AUTHORITIES: &str = ".ca.crt";
const CERTIFICATE: &str = ".tls.crt";
const KEY: &str = ".tls.key";

/// The reason why a credential or certificate is unavailable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum CredentialError {
    /// The operator was started without `--credentials-dir`.
    #[error("the profile needs the credential {name}, and the operator runs without --credentials-dir")]
    NoDirectory {
        /// The credential's name in the profile.
        name: String,
    },
    /// The file does not exist.
    #[error("the profile needs the credential {name}: there is no file {}", .path.display())]
    Missing {
        /// The credential's name in the profile.
        name: String,
        /// The expected path of the file.
        path: PathBuf,
    },
    /// The file is unreadable or its content is invalid.
    #[error("failed to read the credential {}: {why}", .path.display())]
    Unusable {
        /// The path of the file.
        path: PathBuf,
        /// A short reason, which never quotes the file's content.
        why: String,
    },
}

/// Reads the profile's credential. Returns `None` if the profile has none, or if an optional one is missing.
pub(super) async fn read(
    directory: Option<&Path>,
    namespace: &str,
    profile: &Compiled,
) -> Result<Option<Credential>, CredentialError> {
    let Some(rule) = profile.credential() else {
        return Ok(None);
    };
    let read = async {
        let files = Files::new(directory, namespace, &rule.name)?;
        let content = files.read("", MAX_CREDENTIAL).await?;
        let secret = user_input::credential(&rule.header, &content).map_err(|why| files.unusable("", &why))?;
        Credential::new(&secret).map_err(|error| files.unusable("", &error))
    };
    match read.await {
        Err(CredentialError::NoDirectory { .. } | CredentialError::Missing { .. })
            if rule.optional.unwrap_or(false) =>
        {
            Ok(None)
        }
        read => read.map(Some),
    }
}

/// Reads the CA and the client certificate, if the profile uses TLS. The client certificate and its key must both
/// exist, or neither.
pub(super) async fn read_tls(
    directory: Option<&Path>,
    namespace: &str,
    profile: &Compiled,
) -> Result<Option<Tls>, CredentialError> {
    let Some(rule) = profile.tls() else {
        return Ok(None);
    };
    let files = Files::new(directory, namespace, &rule.name)?;
    let authorities = files.read_pem(AUTHORITIES).await?;
    let certificate = files.read_pem(CERTIFICATE).await;
    let key = files.read_pem(KEY).await;
    let own = match (certificate, key) {
        (Err(CredentialError::Missing { .. }), Err(CredentialError::Missing { .. })) => None,
        (certificate, key) => Some((certificate?, key?)),
    };
    let own = own
        .as_ref()
        .map(|(certificate, key)| (certificate.as_bytes(), key.as_bytes()));
    Tls::new(authorities.as_bytes(), own).map(Some).map_err(|error| {
        let suffix = match error {
            TlsError::Authorities => AUTHORITIES,
            TlsError::Certificate => CERTIFICATE,
        };
        files.unusable(suffix, &error)
    })
}

/// The files that belong to one credential name in one namespace.
struct Files<'a> {
    directory: &'a Path,
    namespace: &'a str,
    name: &'a str,
}

impl<'a> Files<'a> {
    fn new(directory: Option<&'a Path>, namespace: &'a str, name: &'a str) -> Result<Self, CredentialError> {
        let directory = directory.ok_or_else(|| CredentialError::NoDirectory { name: name.to_owned() })?;
        Ok(Self {
            directory,
            namespace,
            name,
        })
    }

    fn path(&self, suffix: &str) -> PathBuf {
        self.directory.join(format!("{}.{}{suffix}", self.namespace, self.name))
    }

    fn unusable(&self, suffix: &str, why: &dyn Display) -> CredentialError {
        CredentialError::Unusable {
            path: self.path(suffix),
            why: why.to_string(),
        }
    }

    async fn read_pem(&self, suffix: &str) -> Result<String, CredentialError> {
        let content = self.read(suffix, MAX_CERTIFICATES).await?;
        user_input::pem(&content).map_err(|why| self.unusable(suffix, &why))
    }

    async fn read(&self, suffix: &str, max_bytes: u64) -> Result<Vec<u8>, CredentialError> {
        let path = self.path(suffix);
        match tokio::fs::metadata(&path).await {
            Ok(metadata) if metadata.len() > max_bytes => return Err(self.unusable(suffix, &"it is too long")),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(CredentialError::Missing {
                    name: self.name.to_owned(),
                    path,
                });
            }
            Err(error) => return Err(self.unusable(suffix, &error.kind())),
        }
        let content = tokio::fs::read(&path).await;
        content.map_err(|error| self.unusable(suffix, &error.kind()))
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_member_client::built_in;

    use super::*;

    #[tokio::test]
    async fn stray_whitespace_is_removed_from_a_credential_and_errors_do_not_reveal_it() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("shop.rabbitmq-sidecar");
        let read = async |content: &str| {
            std::fs::write(&file, content).unwrap();
            read(Some(directory.path()), "shop", &built_in("rabbitmq").unwrap()).await
        };
        assert!(read("\u{feff}Basic YTpi\r\n\r\n").await.unwrap().is_some());
        let error = read("Basic user:s3cret").await.unwrap_err().to_string();
        assert!(error.contains("base64") && !error.contains("s3cret"), "{error}");
    }

    #[tokio::test]
    async fn pem_file_is_normalized_and_an_encrypted_key_is_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let files = Files::new(Some(directory.path()), "shop", "etcd-client").unwrap();
        std::fs::write(files.path(AUTHORITIES), "\u{feff}  -----BEGIN CERTIFICATE-----\r\n").unwrap();
        assert_eq!(
            files.read_pem(AUTHORITIES).await.unwrap(),
            "-----BEGIN CERTIFICATE-----\n"
        );
        std::fs::write(files.path(KEY), "-----BEGIN ENCRYPTED PRIVATE KEY-----").unwrap();
        let error = files.read_pem(KEY).await.unwrap_err().to_string();
        assert!(error.contains("passphrase"), "{error}");
    }
}
