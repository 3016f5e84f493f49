//! MQTT clients for real brokers. Each client has a persistent session, and subscribes to the topic of its own name.

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;

use rustix::process::{Resource, getrlimit, setrlimit};

use crate::mqtt::Client;

/// The last message that [`fetch`] waits for.
const MARKER: &str = "end";

/// Raises the limit of open files to its maximum, for this process and the brokers that it starts afterwards.
pub fn raise_file_limit() -> io::Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// Returns a client's topic. A client ID may contain `+`, which is a wildcard in a topic.
fn topic(client: &str) -> String {
    client.replace('+', "%2B")
}

/// Connects a client, and subscribes it.
pub async fn subscribe(broker: Ipv4Addr, client: &str) -> io::Result<Client> {
    let mut connection = Client::connect(broker, client, false).await?;
    connection.subscribe(&topic(client)).await?;
    Ok(connection)
}

/// Publishes messages for a client, and waits until the broker has acknowledged each.
pub async fn publish(broker: Ipv4Addr, client: &str, messages: &[String]) -> io::Result<()> {
    let mut publisher = Client::connect(broker, &format!("to-{client}"), true).await?;
    for message in messages {
        publisher.publish(&topic(client), message).await?;
    }
    publisher.disconnect().await
}

/// Receives all messages that wait for a client. Fails if its subscription is lost.
pub async fn fetch(broker: Ipv4Addr, client: &str) -> io::Result<BTreeSet<String>> {
    let mut connection = Client::connect(broker, client, false).await?;
    publish(broker, client, &[MARKER.to_owned()]).await?;
    let mut messages = BTreeSet::new();
    loop {
        match connection.receive().await? {
            last if last == MARKER => return connection.disconnect().await.map(|()| messages),
            message => messages.insert(message),
        };
    }
}
