//! A TCP proxy that simulates network failures between two programs.
//!
//! It does not inspect the bytes, so TLS stays end to end.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::watch;

use crate::listener::Listener;

/// A TCP proxy on a loopback port.
#[derive(Debug)]
pub struct TcpProxy {
    listener: Listener,
    flowing: watch::Sender<bool>,
    stalls: Arc<Mutex<Stalls>>,
}

/// The connections that stall. They are numbered from 1, in the order of their arrival.
#[derive(Debug, Default)]
struct Stalls {
    accepted: usize,
    /// The number of the last connection that [`TcpProxy::stall`] has affected.
    up_to: usize,
    after_bytes: Option<usize>,
}

impl Stalls {
    fn accept(&mut self) -> usize {
        self.accepted += 1;
        self.accepted
    }

    fn stops(&mut self, connection: usize, bytes: usize) -> bool {
        connection <= self.up_to || self.after_bytes.take_if(|limit| bytes > *limit).is_some()
    }
}

fn lock(stalls: &Mutex<Stalls>) -> MutexGuard<'_, Stalls> {
    stalls.lock().unwrap_or_else(PoisonError::into_inner)
}

impl TcpProxy {
    /// Starts forwarding connections to `upstream`.
    pub fn start(upstream: SocketAddr) -> Self {
        let (flowing, flows) = watch::channel(true);
        let stalls = Arc::<Mutex<Stalls>>::default();
        let shared = stalls.clone();
        let listener = Listener::start(move |client| {
            let stalls = shared.clone();
            let connection = lock(&stalls).accept();
            let stops = move |bytes| lock(&stalls).stops(connection, bytes);
            let flows = flows.clone();
            Box::pin(async move {
                if let Ok(server) = TcpStream::connect(upstream).await {
                    pass_on(client, server, flows, stops).await;
                }
            })
        });
        Self {
            listener,
            flowing,
            stalls,
        }
    }

    /// Returns the address to connect to instead of the upstream.
    pub fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    /// Cuts all connections and refuses new ones, until [`TcpProxy::restore`].
    pub fn cut(&self) {
        self.listener.close();
    }

    /// Closes all current connections, but keeps accepting new ones.
    pub fn sever(&self) {
        self.listener.sever();
    }

    /// Holds all bytes in both directions until [`TcpProxy::restore`]. Existing and new connections stay open but
    /// silent. The held bytes arrive late, as after a real partition.
    pub fn black_hole(&self) {
        self.flowing.send_replace(false);
    }

    /// Makes the current connections stay open but pass no more data. New connections work.
    pub fn stall(&self) {
        let mut stalls = lock(&self.stalls);
        stalls.up_to = stalls.accepted;
    }

    /// Stalls the first connection that carries more than `bytes` in one direction, in the middle of that transfer.
    pub fn stall_one_after(&self, bytes: usize) {
        lock(&self.stalls).after_bytes = Some(bytes);
    }

    /// Undoes [`TcpProxy::cut`] and [`TcpProxy::black_hole`].
    pub fn restore(&self) {
        self.flowing.send_replace(true);
        self.listener.open();
    }
}

async fn pass_on(client: TcpStream, server: TcpStream, flows: watch::Receiver<bool>, stops: impl Fn(usize) -> bool) {
    let _ = server.set_nodelay(true);
    let (client_reads, client_writes) = client.into_split();
    let (server_reads, server_writes) = server.into_split();
    // Half-closed connections are legal: each direction ends by itself.
    tokio::join!(
        pump(client_reads, server_writes, flows.clone(), &stops),
        pump(server_reads, client_writes, flows, &stops)
    );
}

async fn pump(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut flows: watch::Receiver<bool>,
    stops: impl Fn(usize) -> bool,
) {
    let mut bytes = 0;
    let mut buffer = vec![0; 16 * 1024];
    while let Ok(count @ 1..) = from.read(&mut buffer).await {
        bytes += count;
        if stops(bytes) {
            std::future::pending::<()>().await;
        }
        // `wait_for` fails when the proxy is dropped, which also ends this connection.
        let flowing = flows.wait_for(|flowing| *flowing).await.is_ok();
        if !flowing || to.write_all(&buffer[..count]).await.is_err() {
            break;
        }
    }
    let _ = to.shutdown().await;
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;
    use crate::wait::DEADLINE;

    /// Starts an echo server.
    fn echo() -> Listener {
        Listener::start(|stream| {
            Box::pin(async move {
                let (mut reads, mut writes) = stream.into_split();
                let _ = tokio::io::copy(&mut reads, &mut writes).await;
            })
        })
    }

    async fn round_trip(stream: &mut TcpStream, byte: u8) -> Option<u8> {
        stream.write_all(&[byte]).await.ok()?;
        stream.read_u8().await.ok()
    }

    #[tokio::test]
    async fn proxy_forwards_bytes_in_both_directions() {
        let echo = echo();
        let proxy = TcpProxy::start(echo.address());
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 1).await, Some(1));
        assert_eq!(round_trip(&mut stream, 2).await, Some(2));
    }

    #[tokio::test]
    async fn cut_proxy_closes_open_connections_and_refuses_new_ones_until_restored() {
        let echo = echo();
        let proxy = TcpProxy::start(echo.address());
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 1).await, Some(1));
        proxy.cut();
        assert_eq!(round_trip(&mut stream, 2).await, None);
        assert!(TcpStream::connect(proxy.address()).await.is_err());
        proxy.restore();
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 3).await, Some(3));
    }

    #[tokio::test]
    async fn severed_proxy_closes_open_connections_but_accepts_new_ones() {
        let echo = echo();
        let proxy = TcpProxy::start(echo.address());
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 1).await, Some(1));
        proxy.sever();
        assert_eq!(round_trip(&mut stream, 2).await, None);
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 3).await, Some(3));
    }

    #[tokio::test]
    async fn proxy_in_black_hole_mode_holds_back_bytes_until_restored() {
        let echo = echo();
        let proxy = TcpProxy::start(echo.address());
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(round_trip(&mut stream, 1).await, Some(1));
        proxy.black_hole();
        stream.write_all(&[2]).await.unwrap();
        assert!(timeout(Duration::from_millis(100), stream.read_u8()).await.is_err());
        assert!(TcpStream::connect(proxy.address()).await.is_ok());
        proxy.restore();
        assert_eq!(timeout(DEADLINE, stream.read_u8()).await.unwrap().unwrap(), 2);
    }

    #[tokio::test]
    async fn proxy_closes_the_client_connection_if_the_upstream_is_unreachable() {
        let echo = echo();
        let proxy = TcpProxy::start(echo.address());
        echo.close();
        let mut stream = TcpStream::connect(proxy.address()).await.unwrap();
        assert_eq!(timeout(DEADLINE, round_trip(&mut stream, 1)).await, Ok(None));
    }
}
