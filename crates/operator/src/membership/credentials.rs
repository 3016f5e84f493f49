//! Credentials and certificates for members: files `<namespace>.<name>` of one directory, so that nobody has those of another
//! namespace sent anywhere (design, section 4). The operator has no right to any Secret. All are read anew each time: they may
//! have been rotated.

use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use autoscaler_member_client::{Compiled, Credential, Tls, TlsError};
use autoscaler_promql::typed;

/// Longest credential in bytes.
const MAX_CREDENTIAL: u64 = 4096;
/// Longest file of certificates in bytes: some dozens of authorities.
const MAX_CERTIFICATES: u64 = 64 << 10;

/// Behind the name, as the keys of a Secret of the type `kubernetes.io/tls` are called.
const AUTHORITIES: &str = ".ca.crt";
const CERTIFICATE: &str = ".tls.crt";
const KEY: &str = ".tls.key";

/// Why there is none.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum CredentialError {
    /// The operator was started without a directory.
    #[error("the profile needs the credential {name}, and the operator runs without --credentials-dir")]
    NoDirectory {
        /// As the profile names it.
        name: String,
    },
    /// There is no such file.
    #[error("the profile needs the credential {name}: there is no file {}", .path.display())]
    Missing {
        /// As the profile names it.
        name: String,
        /// Where it is looked for.
        path: PathBuf,
    },
    /// It cannot be read, or is none.
    #[error("failed to read the credential {}: {why}", .path.display())]
    Unusable {
        /// Where it is.
        path: PathBuf,
        /// A word or two, nothing of what it holds.
        why: String,
    },
}

/// The credential that a profile needs.
pub(super) async fn read(
    directory: Option<&Path>,
    namespace: &str,
    profile: &Compiled,
) -> Result<Option<Credential>, CredentialError> {
    let Some(rule) = profile.credential() else {
        return Ok(None);
    };
    let read = async {
        let files = Files::of(directory, namespace, &rule.name)?;
        let content = files.read("", MAX_CREDENTIAL).await?;
        let secret = typed::credential(&rule.header, &content).map_err(|why| files.unusable("", &why))?;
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

/// The certificates that a profile needs: that of the operator is needed whole, or not at all.
pub(super) async fn read_tls(
    directory: Option<&Path>,
    namespace: &str,
    profile: &Compiled,
) -> Result<Option<Tls>, CredentialError> {
    let Some(rule) = profile.tls() else {
        return Ok(None);
    };
    let files = Files::of(directory, namespace, &rule.name)?;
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
        let ending = match error {
            TlsError::Authorities => AUTHORITIES,
            TlsError::Certificate => CERTIFICATE,
        };
        files.unusable(ending, &error)
    })
}

/// The files of one name.
struct Files<'a> {
    directory: &'a Path,
    namespace: &'a str,
    name: &'a str,
}

impl<'a> Files<'a> {
    fn of(directory: Option<&'a Path>, namespace: &'a str, name: &'a str) -> Result<Self, CredentialError> {
        let directory = directory.ok_or_else(|| CredentialError::NoDirectory { name: name.to_owned() })?;
        Ok(Self {
            directory,
            namespace,
            name,
        })
    }

    fn path(&self, ending: &str) -> PathBuf {
        self.directory.join(format!("{}.{}{ending}", self.namespace, self.name))
    }

    fn unusable(&self, ending: &str, why: &dyn Display) -> CredentialError {
        CredentialError::Unusable {
            path: self.path(ending),
            why: why.to_string(),
        }
    }

    async fn read_pem(&self, ending: &str) -> Result<String, CredentialError> {
        let content = self.read(ending, MAX_CERTIFICATES).await?;
        typed::pem(&content).map_err(|why| self.unusable(ending, &why))
    }

    async fn read(&self, ending: &str, most: u64) -> Result<Vec<u8>, CredentialError> {
        let path = self.path(ending);
        match tokio::fs::metadata(&path).await {
            Ok(metadata) if metadata.len() > most => return Err(self.unusable(ending, &"it is too long")),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(CredentialError::Missing {
                    name: self.name.to_owned(),
                    path,
                });
            }
            Err(error) => return Err(self.unusable(ending, &error.kind())),
        }
        let content = tokio::fs::read(&path).await;
        content.map_err(|error| self.unusable(ending, &error.kind()))
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_member_client::built_in;

    use super::*;

    #[tokio::test]
    async fn a_credential_goes_through_the_cleaning_of_what_is_typed() {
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
    async fn certificates_go_through_the_same_cleaning() {
        let directory = tempfile::tempdir().unwrap();
        let files = Files::of(Some(directory.path()), "shop", "etcd-client").unwrap();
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
