//! Members of a real etcd cluster: `examples/etcd`, with its own start script.

use std::fs;
use std::io;
use std::path::Path;

use serde_json::{Value, json};

use super::example::{Example, environment};
use super::{SetOptions, set};
use crate::certificates::Authority;

/// A machine that builds at the same time is slow; the disk's safety is not what is tested.
const SETTINGS: &str = "heartbeat-interval: 300\nelection-timeout: 3000\nunsafe-no-fsync: true\nlog-level: warn\n";

/// Where a member that wants certificates can be asked without: by the kubelet, and by a test.
const OPEN_PORT: u16 = 12_379;

/// The set of the example, with its API recorded on port 2379. `directory` is for what its pods would have mounted, `program`
/// is `etcd`. With an authority, port 2379 is for clients with a certificate of it, and not recorded. What the example does in an
/// init container is done here just before etcd, in the same process. Only a set that begins with one pod founds a cluster.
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
        // Its peers know a member by its URL.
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
    set["spec"]["template"]["spec"]["volumes"] = json!([{"name": "config", "emptyDir": {}}]);
    set["spec"]["podManagementPolicy"] = example.management();
    Ok(set)
}

/// Writes what the example's page says of TLS.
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

    /// What the third pod starts with, after the first has listed the members in these words.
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

    /// protojson, which etcd answers with since 3.6, puts a blank after each comma in some builds, so that nobody relies on either.
    #[test]
    fn a_member_reads_the_list_of_the_others_with_and_without_blanks() {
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
