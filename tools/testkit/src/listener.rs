//! The accept loop shared by the exporter and the proxies.
//!
//! It is protocol-agnostic. A listener keeps its port number when it is closed and reopened.

use std::fmt;
use std::io;
use std::net::{Ipv4Addr, Shutdown, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex, PoisonError};

use futures::future::BoxFuture;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

use crate::background::runtime;
use crate::ports::free_address;

type Handler = dyn Fn(TcpStream) -> BoxFuture<'static, ()> + Send + Sync;

/// A command to the accept loop. The loop acknowledges it by using or dropping the enclosed sender.
enum Order {
    Sever(std::sync::mpsc::Sender<()>),
    Close(std::sync::mpsc::Sender<()>),
}

/// A server on a loopback port that can be closed, opened again, and have its connections cut.
pub struct Listener {
    address: SocketAddr,
    handler: Arc<Handler>,
    orders: Mutex<Option<UnboundedSender<Order>>>,
}

impl Listener {
    pub(crate) fn start<H>(handler: H) -> Self
    where
        H: Fn(TcpStream) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    {
        Self::start_on(free_address(), handler).expect("a free loopback port can be bound")
    }

    /// Starts a listener on the given address, such as a pod's.
    pub(crate) fn start_on<H>(address: SocketAddr, handler: H) -> io::Result<Self>
    where
        H: Fn(TcpStream) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    {
        Ok(Self::over(std::net::TcpListener::bind(address)?, handler))
    }

    fn over<H>(socket: std::net::TcpListener, handler: H) -> Self
    where
        H: Fn(TcpStream) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    {
        let address = socket.local_addr().unwrap_or_else(|_| (Ipv4Addr::LOCALHOST, 0).into());
        let listener = Self {
            address,
            handler: Arc::new(handler),
            orders: Mutex::new(None),
        };
        listener.accept_on(socket);
        listener
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all current connections, but keeps accepting new ones.
    pub(crate) fn sever(&self) {
        let orders = self.orders.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(orders) = orders.as_ref() {
            order(orders, Order::Sever);
        }
    }

    /// Closes the port and all connections, so that new connections are refused.
    pub(crate) fn close(&self) {
        let orders = self.orders.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(orders) = orders {
            order(&orders, Order::Close);
        }
    }

    /// Opens the port again after [`Listener::close`].
    pub(crate) fn open(&self) {
        let closed = self.orders.lock().unwrap_or_else(PoisonError::into_inner).is_none();
        if closed {
            let socket = std::net::TcpListener::bind(self.address);
            self.accept_on(socket.expect("no other process takes a port outside the ephemeral range"));
        }
    }

    fn accept_on(&self, socket: std::net::TcpListener) {
        let (sender, receiver) = unbounded_channel();
        let handler = Arc::clone(&self.handler);
        socket
            .set_nonblocking(true)
            .expect("a listening socket can be made non-blocking");
        runtime().spawn(async move {
            let listener = TcpListener::from_std(socket).expect("a non-blocking listening socket");
            accept(listener, handler, receiver).await;
        });
        *self.orders.lock().unwrap_or_else(PoisonError::into_inner) = Some(sender);
    }
}

/// Stops listening. Dropping the socket is not enough, because a child that another thread has forked keeps a copy
/// until it calls exec. A shutdown applies to all copies.
fn stop_listening(listener: TcpListener) -> io::Result<()> {
    std::net::TcpStream::from(OwnedFd::from(listener.into_std()?)).shutdown(Shutdown::Both)
}

impl fmt::Debug for Listener {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Listener")
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.close();
    }
}

/// Sends a command and blocks until it is done.
fn order(orders: &UnboundedSender<Order>, make: impl FnOnce(std::sync::mpsc::Sender<()>) -> Order) {
    let (done, obeyed) = std::sync::mpsc::channel();
    if orders.send(make(done)).is_err() {
        return;
    }
    // If a handler owns a listener, a worker of the accept loops drops it. That worker must hand over its other tasks.
    if Handle::try_current().is_ok_and(|current| current.id() == runtime().id()) {
        let _ = tokio::task::block_in_place(|| obeyed.recv());
    } else {
        let _ = obeyed.recv();
    }
}

async fn accept(listener: TcpListener, handler: Arc<Handler>, mut orders: UnboundedReceiver<Order>) {
    let mut connections = JoinSet::new();
    let closed = loop {
        tokio::select! {
            biased;
            command = orders.recv() => match command {
                Some(Order::Sever(done)) => {
                    connections.shutdown().await;
                    let _ = done.send(());
                }
                Some(Order::Close(done)) => break Some(done),
                None => break None,
            },
            Some(_) = connections.join_next() => {}
            accepted = listener.accept() => if let Ok((stream, _)) = accepted {
                // Disable Nagle's algorithm, so that tests measure only the product's latency.
                let _ = stream.set_nodelay(true);
                connections.spawn(handler(stream));
            },
        }
    };
    stop_listening(listener).expect("Linux can shut down a listening socket");
    connections.shutdown().await;
    if let Some(done) = closed {
        let _ = done.send(());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_close_while_every_worker_of_their_runtime_drops_one() {
        let workers = runtime().metrics().num_workers();
        let all_busy = Arc::new(std::sync::Barrier::new(workers));
        let listeners: Vec<_> = (0..workers).map(|_| Listener::start(|_| Box::pin(async {}))).collect();
        let (sender, closed) = std::sync::mpsc::channel();
        for listener in listeners {
            let (all_busy, sender) = (Arc::clone(&all_busy), sender.clone());
            runtime().spawn(async move {
                all_busy.wait();
                drop(listener);
                sender.send(()).unwrap();
            });
        }
        for _ in 0..workers {
            closed.recv_timeout(crate::wait::DEADLINE).unwrap();
        }
    }

    #[test]
    fn port_closes_and_opens_again_while_a_copy_of_its_socket_exists() {
        let socket = std::net::TcpListener::bind(free_address()).unwrap();
        let _copy = socket.try_clone().unwrap();
        let listener = Listener::over(socket, |_| Box::pin(async {}));
        let connect = || std::net::TcpStream::connect(listener.address());
        listener.close();
        assert_eq!(connect().unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        listener.open();
        connect().unwrap();
    }
}
