//! Tests the example's sidecar against a mock node that exports only the functions of RabbitMQ 4.3. No package that the
//! tests may use contains the real 4.3.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use autoscaler_testkit::http::client_without_timeout;
use autoscaler_testkit::kubelet::sets::{Secrets, SetOptions, rabbitmq};
use autoscaler_testkit::ports;
use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::rabbitmq::Rabbitmq;
use autoscaler_testkit::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_mins(1);
const NODE: &str = "rabbit@127.0.0.1";

/// The mock's Erlang modules. In 4.3, `rabbit_mnesia` lacks the functions that the sidecar called up to 3.12, and a
/// quorum queue stores its members in a map.
const MODULES: [(&str, &str); 8] = [
    ("rabbit_mnesia", "-export([dir/0]). dir() -> x."),
    (
        "rabbit_db_cluster",
        "-export([cli_cluster_status/0, forget_member/2]).
         cli_cluster_status() -> [{nodes, [{disc, [node(), gone()]}]}, {running_nodes, [node()]}, {partitions, []}].
         gone() -> 'rabbit@gone-1.test'.
         forget_member('rabbit@gone-1.test', false) -> ok.",
    ),
    ("rabbit_quorum_queue", "-export([shrink_all/1]). shrink_all(_) -> []."),
    ("rabbit_nodes", "-export([all_running/0]). all_running() -> [node()]."),
    (
        "rabbit_amqqueue",
        "-export([list/0, list_down/1]). list() -> [queue]. list_down(_) -> [].",
    ),
    ("rabbit_vhost", "-export([list_names/0]). list_names() -> [<<\"/\">>]."),
    (
        "amqqueue",
        "-export([get_type/1, get_type_state/1]).
         get_type(_) -> rabbit_quorum_queue.
         get_type_state(_) -> #{nodes => #{node() => <<\"id\">>, 'rabbit@gone-1.test' => <<\"id\">>}}.",
    ),
    ("rabbit", "-export([is_running/0]). is_running() -> true."),
];

/// Starts the mock node and the sidecar, which listens at `address`.
fn start(directory: &Path, found: &Rabbitmq, address: SocketAddr) -> [Process; 2] {
    let secrets = Secrets {
        cookie: "of-a-test",
        credential: "\u{feff}Bearer of-a-test\r\n",
    };
    // Writes the files of the example.
    rabbitmq(&SetOptions::new("x", "x", "x", 1), directory, found, secrets).unwrap();
    for (module, text) in MODULES {
        let text = format!("-module({module}).\n{text}\n");
        std::fs::write(directory.join(format!("{module}.erl")), text).unwrap();
    }
    let files = directory.display();
    let compile = format!(
        "[{{ok, _}} = compile:file(File, [{{outdir, \"{files}\"}}]) || File <- filelib:wildcard(\"{files}/*.erl\")]."
    );
    // A single node on a fixed port needs no epmd.
    let port = ports::free_address().port();
    let flags = format!("-noinput -setcookie of-a-test -start_epmd false -erl_epmd_port {port} -pa {files}");
    let erl = |name: &str| {
        ProcessSpec::new(name, "erl", directory.join(name))
            .env("PATH", found.path())
            .env("HOME", files.to_string())
            .env("ERL_AFLAGS", &flags)
    };
    let node = erl("node").args(["-name", NODE, "-eval", &compile]).args([
        "-kernel",
        "inet_dist_use_interface",
        "{127,0,0,1}",
    ]);
    let sidecar = erl("sidecar")
        .env("RABBITMQ_NODENAME", NODE)
        .env("LISTEN_ADDRESS", address.ip().to_string())
        .env("PORT", address.port().to_string())
        .env("CREDENTIAL", format!("{files}/credential"))
        .args("-hidden -dist_listen false -run escript start -extra".split(' '))
        .arg(format!("{files}/sidecar.escript"));
    [node, sidecar].map(|spec| Process::spawn(&spec).unwrap())
}

#[tokio::test]
#[ignore = "needs RabbitMQ: make test-rabbitmq"]
async fn sidecar_works_with_the_functions_of_rabbitmq_4_3() {
    let found = tokio::task::spawn_blocking(Rabbitmq::locate).await.unwrap();
    let found = found.unwrap_or_else(|error| panic!("{error}"));
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("sidecar-{}", std::process::id()));
    let own = ports::free_address();
    let _running = start(&directory, &found, own);

    let client = client_without_timeout();
    let call = async |method: Method, path: &str| -> Result<Value, String> {
        let request = client.request(method, format!("http://{own}{path}"));
        let sent = request.header("authorization", "Bearer of-a-test").send().await;
        let response = sent.and_then(reqwest::Response::error_for_status);
        let response = response.map_err(|error| error.to_string())?;
        response.json().await.map_err(|error| error.to_string())
    };
    let listed = eventually("the sidecar lists the members", TIMEOUT, || {
        call(Method::GET, "/members")
    });
    let expected = json!({"members": [NODE, "rabbit@gone-1.test"], "running": [NODE], "partitions": 0});
    assert_eq!(listed.await, expected);
    let queues = call(Method::GET, "/queues?node=rabbit@gone-1.test").await;
    assert_eq!(queues, Ok(json!({"classic": 0, "quorum": 1, "short": 0})));
    let forgotten = call(Method::POST, "/forget?node=rabbit@gone-1.test").await;
    assert_eq!(forgotten, Ok(json!({})));
}
