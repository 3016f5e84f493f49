//! Tests that the plugin and the operator use a proxy exactly when the real kubectl does.

use std::fs;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::process::{Process, ProcessSpec};
use rstest::rstest;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use crate::plugin::plugin;
use crate::test_env::{DEADLINE, Operator, TestEnv};

/// An address that leads to this machine, but does not count as loopback.
const REMOTE: &str = "0.0.0.0";

/// Starts an HTTP proxy that requires a password, and tunnels only to `server`. Returns its address with the
/// credentials, and whether it has been used.
async fn start_proxy(server: SocketAddr) -> (String, Arc<AtomicBool>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("me:p%40ss@{}", listener.local_addr().unwrap());
    let used = Arc::new(AtomicBool::new(false));
    let result = (address, used.clone());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            used.store(true, Ordering::SeqCst);
            tokio::spawn(tunnel(BufReader::new(client), server));
        }
    });
    result
}

async fn tunnel(mut client: BufReader<TcpStream>, server: SocketAddr) -> std::io::Result<()> {
    let mut head = String::new();
    while client.read_line(&mut head).await? > "\r\n".len() {}
    if head.starts_with("CONNECT ") && head.contains("Basic bWU6cEBzcw==") {
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
        copy_bidirectional(&mut client, &mut TcpStream::connect(server).await?).await?;
    }
    Ok(())
}

#[rstest]
#[case::loopback("127.0.0.1", "HTTPS_PROXY=http://ADDRESS", false)]
#[case::remote(REMOTE, "HTTPS_PROXY=http://ADDRESS NO_PROXY=other, no_proxy=*", true)]
#[case::lowercase_without_a_scheme(REMOTE, "HTTPS_PROXY= https_proxy=ADDRESS", true)]
#[case::exempt(REMOTE, "HTTPS_PROXY=http://ADDRESS no_proxy=other,,0.0.0.0/8,", false)]
#[case::other_variables(REMOTE, "HTTP_PROXY=http://ADDRESS ALL_PROXY=http://ADDRESS", false)]
#[case::kubeconfig("127.0.0.1", "proxy-url=http://ADDRESS NO_PROXY=*", true)]
#[tokio::test]
async fn plugin_and_operator_choose_the_same_proxy_as_kubectl(
    #[case] host: &str,
    #[case] settings: &str,
    #[case] proxied: bool,
) {
    let env = TestEnv::new("proxy").await;
    let server = env.plane.api_server_address();
    let kubectl = Versions::default().locate(Program::Kubectl).unwrap();
    for (name, program, arguments) in [
        ("kubectl", kubectl, "get serviceaccounts -n NS"),
        ("plugin", plugin(), "list -n NS"),
        ("operator", env.program.clone(), "--namespace NS --lease-namespace NS"),
    ] {
        let (proxy, used) = start_proxy(server).await;
        let file = env.directory.join(name);
        let mut spec = ProcessSpec::new(name, program, file.with_extension("log"))
            .args(arguments.replace("NS", &env.namespace).split(' '))
            .env("KUBECONFIG", file.display().to_string())
            .env("no_proxy", "");
        let mut kubeconfig: Value = serde_json::from_slice(&fs::read(env.plane.kubeconfig_path()).unwrap()).unwrap();
        let cluster = &mut kubeconfig["clusters"][0]["cluster"];
        cluster["server"] = json!(format!("https://{host}:{}", server.port()));
        cluster["tls-server-name"] = json!("localhost");
        for setting in settings.replace("ADDRESS", &proxy).split(' ') {
            match setting.split_once('=').unwrap() {
                ("proxy-url", url) => cluster["proxy-url"] = json!(url),
                (variable, value) => spec = spec.env(variable, value),
            }
        }
        fs::write(file, kubeconfig.to_string()).unwrap();

        if name == "operator" {
            let operator = Operator::spawn(spec).unwrap();
            operator.wait_ready().await;
            operator.wait_leads(true).await;
            assert!(!operator.process.log_tail(100).contains("p%40ss"));
        } else {
            let process = Process::spawn(&spec).unwrap();
            let status = process.wait_exit(DEADLINE).await.unwrap();
            assert!(status.success(), "{name}: {}", process.log_tail(5));
        }
        assert_eq!(used.load(Ordering::SeqCst), proxied, "{name}");
    }
}
