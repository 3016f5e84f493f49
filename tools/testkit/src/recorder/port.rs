//! A recording proxy for a pod's port, which forwards plain HTTP to the port that the pod's process listens on.

use std::io;
use std::net::SocketAddr;

use http_body_util::{BodyExt, Full};
use hyper::Request;
use hyper::body::Incoming;

use super::{CallLog, Callee, call, handle_call};
use crate::fault_proxy::send_upstream;
use crate::http_server::{Reply, full, serve_on};
use crate::listener::Listener;

/// A recorded port. Dropping it closes it.
#[derive(Debug)]
pub(crate) struct RecordedPort {
    listener: Listener,
}

impl RecordedPort {
    /// Creates a proxy for `upstream`. The port starts closed, because the pod's process does not run yet.
    pub(crate) fn closed(address: SocketAddr, upstream: SocketAddr, callee: Callee, log: CallLog) -> io::Result<Self> {
        let listener = serve_on(address, move |request| {
            let (log, callee) = (log.clone(), callee.clone());
            Box::pin(async move { pass(request, upstream, callee, &log).await })
        })?;
        listener.close();
        Ok(Self { listener })
    }

    /// Opens the port once the pod's process runs.
    pub(crate) fn open(&self) {
        self.listener.open();
    }

    /// Closes the port after the pod's process has exited, so that connections are refused.
    pub(crate) fn close(&self) {
        self.listener.close();
    }
}

async fn pass(request: Request<Incoming>, upstream: SocketAddr, callee: Callee, log: &CallLog) -> Reply {
    let (head, body) = request.into_parts();
    let Ok(body) = body.collect().await else {
        return Reply::HangUp;
    };
    let body = body.to_bytes();
    let call = call(callee, &head, &body);
    let carry_out = || async {
        let response = send_upstream(Request::from_parts(head, Full::new(body)), upstream).await?;
        let (mut head, body) = response.into_parts();
        // The body is buffered, and sent with a `Content-Length`.
        head.headers.remove("transfer-encoding");
        let bytes = body.collect().await?.to_bytes();
        Ok((hyper::Response::from_parts(head, full(bytes.clone())), bytes))
    };
    handle_call(log, call, carry_out).await
}
