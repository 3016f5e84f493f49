//! Generates the StatefulSet of a real etcd cluster from `examples/etcd`, including the example's start script.

use std::fs;
use std::io;
use std::path::Path;

use serde_json::{Value, json};

use super::example::{Example, environment};
use super::{SetOptions, add_empty_dir, set};
use crate::certificates::Authority;

/// Extra etcd settings: long timeouts because the machine may be compiling, and no fsync because durability is not
/// tested.
const SETTINGS: &str = "heartbeat-interval: 300\nelection-timeout: 3000\nunsafe-no-fsync: true\nlog-level: warn\n";

/// The plain HTTP port on which the kubelet and tests reach a member that otherwise requires client certificates.
const OPEN_PORT: u16 = 12_379;

/// Returns the example's StatefulSet, with its API recorded on port 2379.
///
/// `directory` receives the files that the pods would mount, and `program` is the path of `etcd`. With `authority`,
/// port 2379 requires a client certificate from that CA and is not recorded. The example's init container runs in the
/// same process, just before etcd. Only a StatefulSet that starts with one replica bootstraps a cluster.
pub fn etcd(
    options: &SetOptions<'_>,
    directory: &Path,
    program: &Path,
    authority: Option<&Authority>,
) -> io::Result<Value> {
    let example = Example::read("etcd")?;
    example.lay_out(directory)?;
    let file = |name: &str| directory.join(name).display().to_string();
    fs::write(file("etcd.yaml"), fs::read_to_string(file("etcd.yaml"))? + SETTINGS)?;
    let join = example.container("initContainers", "join");
    let mut container = example.container("containers", "etcd");
    let config = "$(VOLUME_CONFIG)/etcd.yaml";
    let service = format!("{}.$(POD_NAMESPACE).svc.cluster.local", options.name);
    let (client, listen, recorded) = if let Some(authority) = authority {
        encrypt(options, directory, authority)?;
        container["readinessProbe"]["httpGet"]["port"] = json!(OPEN_PORT);
        let listen = format!("https://$(POD_IP):2379,http://$(POD_IP):{OPEN_PORT}");
        ("https://$(POD_NAME).$(SERVICE):2379", listen, "")
    } else {
        (
            "http://$(POD_IP):2379",
            "http://$(POD_IP):$(PORT_2379)".to_owned(),
            "2379",
        )
    };
    let others = [
        ("SERVICE", service.as_str()),
        // Peers identify a member by its URL.
        ("PEER_URL", "http://$(POD_IP):2380"),
        ("CLIENT_URL", client),
        ("LISTEN_PEER_URL", "http://$(POD_IP):2380"),
        ("LISTEN_CLIENT_URL", &listen),
        ("CURL_HOME", &directory.display().to_string()),
        ("DATA", "$(VOLUME_DATA)/data"),
        ("SETTINGS", &file("etcd.yaml")),
        ("CONFIG", config),
    ];
    container["env"] = environment(&join, directory, &others);
    container["command"] = json!([
        "/bin/sh",
        file("join.sh"),
        program.display().to_string(),
        format!("--config-file={config}")
    ]);
    container["readinessProbe"]["periodSeconds"] = json!(1);
    let annotations = json!({
        "testkit.metricautoscaler.dev/record": recorded,
        "testkit.metricautoscaler.dev/stable-address": "true",
    });
    let mut set = set(options, &container, &annotations);
    add_empty_dir(&mut set, "config");
    set["spec"]["podManagementPolicy"] = example.management();
    Ok(set)
}

/// Writes the certificates and TLS settings that the example's README describes.
fn encrypt(options: &SetOptions<'_>, directory: &Path, authority: &Authority) -> io::Result<()> {
    let SetOptions { name, namespace, .. } = options;
    let members = format!("*.{name}.{namespace}.svc.cluster.local");
    let issued = authority.issue(&[&members]).map_err(io::Error::other)?;
    let file = |name: &str| directory.join(name).display().to_string();
    let (trusted, certificate, key) = (file("ca.crt"), file("tls.crt"), file("tls.key"));
    fs::write(&trusted, authority.pem())?;
    fs::write(&certificate, issued.certificate)?;
    fs::write(&key, issued.key)?;
    let security = json!({
        "client-cert-auth": true, "trusted-ca-file": trusted, "cert-file": certificate, "key-file": key,
    });
    let settings = fs::read_to_string(file("etcd.yaml"))?;
    fs::write(
        file("etcd.yaml"),
        format!("{settings}client-transport-security: {security}\n"),
    )?;
    fs::write(
        file(".curlrc"),
        format!("cacert = {trusted}\ncert = {certificate}\nkey = {key}\n"),
    )
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    const OWN: &str = "http://10.0.0.2:2380";

    /// Runs the join script as the third pod, with `listed` as the member list, and returns the etcd config that it
    /// writes.
    fn joined(listed: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        Example::read("etcd").unwrap().lay_out(directory.path()).unwrap();
        let file = |name: &str| directory.path().join(name);
        for (name, text) in [
            (
                "getent",
                "#!/bin/sh\ncase $2 in etcd-[02].*) echo \"10.0.0.1 $2\" ;; *) exit 2 ;; esac\n".to_owned(),
            ),
            ("curl", format!("#!/bin/sh\ncat <<'END'\n{listed}\nEND\n")),
        ] {
            fs::write(file(name), text).unwrap();
            fs::set_permissions(file(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        let path = format!("{}:{}", directory.path().display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("timeout");
        command.arg("10").arg("sh").arg(file("join.sh"));
        command
            .env("PATH", path)
            .env("SETTINGS", file("etcd.yaml"))
            .env("CONFIG", file("written"));
        command
            .env("POD_NAME", "etcd-2")
            .env("SERVICE", "etcd")
            .env("PEER_URL", OWN)
            .env("DATA", file("data"));
        for unused in ["CLIENT_URL", "LISTEN_PEER_URL", "LISTEN_CLIENT_URL"] {
            command.env(unused, "http://unused");
        }
        let output = command.output().unwrap();
        assert!(
            output.status.success(),
            "{listed}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        fs::read_to_string(file("written")).unwrap()
    }

    /// Since 3.6 etcd encodes with protojson, which deliberately adds a space after each comma in some builds.
    #[test]
    fn join_script_parses_the_member_list_with_and_without_spaces() {
        let close = format!(
            r#"{{"header":{{"cluster_id":"1","member_id":"2"}},"members":[{{"ID":"3","name":"etcd-0","peerURLs":["http://10.0.0.1:2380"],"clientURLs":["http://10.0.0.1:2379"]}},{{"ID":"4","peerURLs":["{OWN}"]}}]}}"#
        );
        for listed in [close.clone(), close.replace(',', ", ")] {
            let written = joined(&listed);
            let expected = format!("initial-cluster: etcd-0=http://10.0.0.1:2380,etcd-2={OWN}\n");
            assert!(written.contains(&expected), "{written}");
        }
    }
}
