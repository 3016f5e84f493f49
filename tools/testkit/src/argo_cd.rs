//! Runs Argo CD's application controller and repository server, with Valkey as their cache.
//!
//! The command-line client's binary contains both. They listen on all interfaces, so run them only in a separate network
//! namespace.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::environment::{helm, path_with};
use crate::isolation::require_own_network;
use crate::packages::{PackageError, cached, conda};
use crate::plane::ControlPlane;
use crate::ports::free_address;
use crate::process::{Process, ProcessSpec};
use crate::queues::servers;
use crate::wait::{DEADLINE, eventually};

/// The namespace of the Applications.
pub const NAMESPACE: &str = "argocd";

/// Returns Argo CD's binary, downloading it on first use. Blocks the thread.
pub fn program() -> Result<PathBuf, PackageError> {
    Ok(cached("argocd-3.4.3", |root| conda(&["argocd-cli=3.4.3"], root))?.join("bin/argocd"))
}

/// Installs Argo CD's kinds and the project `default`, and starts it. `settings` is the `data` of `argocd-cm`.
pub async fn start(plane: &ControlPlane, settings: &Value) -> anyhow::Result<[Process; 3]> {
    require_own_network("argocd");
    install(plane, settings).await?;
    let directory = plane.directory().join("argocd");
    fs::create_dir_all(&directory)?;
    let path = |name: &str| directory.join(name).display().to_string();
    let (cache, repositories) = (free_address(), free_address());

    let valkey = ProcessSpec::new("valkey", servers()?.join("bin/valkey-server"), path("valkey.log")).args([
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--port",
        &cache.port().to_string(),
    ]);
    let valkey = Process::spawn(&valkey)?;
    eventually("Valkey listens", DEADLINE, || tokio::net::TcpStream::connect(cache)).await;

    let program = program()?;
    let component = |name: &str| {
        ProcessSpec::new(name, &program, path(&format!("{name}.log")))
            .env("ARGOCD_BINARY_NAME", name)
            .env("TMPDIR", path(""))
            .arg(format!("--redis={cache}"))
            .arg(format!("--metrics-port={}", free_address().port()))
    };
    let server = component("argocd-repo-server")
        .env("PATH", path_with(&[helm()]).to_string_lossy())
        .env("ARGOCD_GPG_ENABLED", "false")
        .env("ARGOCD_ASK_PASS_SOCK", path("ask.sock"))
        .env("ARGOCD_PLUGINSOCKFILEPATH", path(""))
        .args(["--disable-tls".to_owned(), format!("--port={}", repositories.port())]);
    let server = Process::spawn(&server)?;
    eventually("the repository server listens", DEADLINE, || {
        tokio::net::TcpStream::connect(repositories)
    })
    .await;
    let controller = component("argocd-application-controller")
        // The destination `in-cluster` is then the cluster of the kubeconfig.
        .env("ARGOCD_FAKE_IN_CLUSTER", "true")
        .env("KUBECONFIG", plane.kubeconfig_path().display().to_string())
        .arg(format!("--namespace={NAMESPACE}"))
        .args([
            format!("--repo-server={repositories}"),
            "--repo-server-plaintext".to_owned(),
        ]);
    Ok([Process::spawn(&controller)?, server, valkey])
}

/// Creates the objects that the controller needs. The package lacks Argo CD's CRDs, so these have no schema.
async fn install(plane: &ControlPlane, settings: &Value) -> anyhow::Result<()> {
    let metadata =
        |name| json!({"name": name, "namespace": NAMESPACE, "labels": {"app.kubernetes.io/part-of": "argocd"}});
    let definition = |kind: &str| {
        let plural = format!("{}s", kind.to_lowercase());
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": format!("{plural}.argoproj.io")},
            "spec": {
                "group": "argoproj.io", "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                "versions": [{"name": "v1alpha1", "served": true, "storage": true, "schema": schema}],
            },
        })
    };
    let anywhere = json!({"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}]});
    for object in [
        definition("Application"),
        definition("AppProject"),
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("argocd-cm"), "data": settings}),
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata("argocd-secret"), "stringData": {"server.secretkey": "test"}}),
        json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject", "metadata": metadata("default"), "spec": anywhere}),
    ] {
        let manifest = object.to_string();
        eventually("an object of Argo CD is accepted", DEADLINE, || plane.apply(&manifest)).await;
    }
    Ok(())
}
