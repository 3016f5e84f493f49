//! Reads the API server's audit log to find out who sent which request, and with what result.
//!
//! The API server writes a line when a response is complete (for a watch, when it starts). A client can therefore get
//! its response just before the line appears. Tests should wait for that line, or for a later one.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::PathBuf;

use serde_json::Value;

/// One request in the audit log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// The user name. For a service account it is `system:serviceaccount:<namespace>:<name>`.
    pub user: String,
    /// `get`, `list`, `watch`, `create`, `update`, `patch`, `delete`, `deletecollection`.
    pub verb: String,
    /// The API group. Empty for the core group and for non-resource paths.
    pub group: String,
    /// The resource's plural name. Empty for non-resource paths.
    pub resource: String,
    /// The subresource: `status`, `scale`, or empty.
    pub subresource: String,
    /// The namespace. Empty for cluster-scoped objects.
    pub namespace: String,
    /// The object's name. Empty for lists and most create requests.
    pub name: String,
    /// The HTTP status of the response.
    pub code: u16,
    /// The API server's message about a failed request.
    pub message: String,
    /// The client's `User-Agent` header.
    pub user_agent: String,
    /// The request path and query string.
    pub uri: String,
    /// The ID of the service account's token. Empty for other users.
    pub credential: String,
    /// Whether RBAC denied the request. A 403 alone does not prove that, because admission also returns 403, for
    /// example on a create in a terminating namespace.
    pub is_forbidden: bool,
    /// The replica count in a write to the `scale` subresource.
    pub replicas: Option<u32>,
}

/// A position in the log. Queries return only the requests logged after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark(u64);

/// The audit log of one API server.
#[derive(Debug, Clone)]
pub struct AuditLog {
    path: PathBuf,
}

impl AuditLog {
    /// Creates a reader for the log at `path`, usually [`crate::plane::ControlPlane::audit_log_path`].
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    /// Returns the mark at the beginning of the log.
    pub const fn start() -> Mark {
        Mark(0)
    }

    /// Returns a mark at the current end of the log.
    pub fn mark(&self) -> io::Result<Mark> {
        Ok(Mark(self.path.metadata()?.len()))
    }

    /// Returns all requests since `mark`, in response order. An incomplete last line is skipped.
    ///
    /// The log has two entries for a watch or another long-running request, one at its start and one at its end. A
    /// watch is returned only for its start.
    pub fn since(&self, mark: Mark) -> io::Result<Vec<Request>> {
        self.containing_since(mark, "")
    }

    /// Returns those requests of [`AuditLog::since`] whose line contains `part`. The other lines are not parsed.
    pub fn containing_since(&self, mark: Mark, part: &str) -> io::Result<Vec<Request>> {
        let counts = |verb: &str, stage: &str| match stage {
            "ResponseStarted" => true,
            "ResponseComplete" | "Panic" => verb != "watch",
            _ => false,
        };
        self.select_lines(mark, |line| line.contains(part), counts)
    }

    /// Returns the requests of `user` since `mark` that RBAC denied.
    ///
    /// Only candidate lines are parsed, because all tests share the log and it gets long.
    pub fn forbidden_since(&self, mark: Mark, user: &str) -> io::Result<Vec<Request>> {
        let (name, decision) = (format!("\"{user}\""), "\"forbid\"");
        let all = self.select_lines(
            mark,
            |line| line.contains(decision) && line.contains(&name),
            |_, stage| stage != "RequestReceived",
        )?;
        Ok(all
            .into_iter()
            .filter(|request| request.is_forbidden && request.user == user)
            .collect())
    }

    /// Returns the watches that have ended since `mark`, regardless of when they started.
    pub fn watches_ended_since(&self, mark: Mark) -> io::Result<Vec<Request>> {
        self.select_lines(
            mark,
            |line| line.contains("\"watch\""),
            |verb, stage| verb == "watch" && stage == "ResponseComplete",
        )
    }

    /// Returns the requests in the wanted lines since `mark` for which `counts(verb, stage)` is true.
    fn select_lines(
        &self,
        mark: Mark,
        is_wanted: impl Fn(&str) -> bool,
        counts: impl Fn(&str, &str) -> bool,
    ) -> io::Result<Vec<Request>> {
        let mut file = File::open(&self.path)?;
        file.seek(SeekFrom::Start(mark.0))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let complete = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        Ok(String::from_utf8_lossy(&bytes[..complete])
            .lines()
            .filter(|line| is_wanted(line))
            .filter_map(|line| serde_json::from_str(line).ok())
            .filter(|event| counts(&text(event, "/verb"), &text(event, "/stage")))
            .map(|event| request(&event))
            .collect())
    }
}

fn request(event: &Value) -> Request {
    let code = event
        .pointer("/responseStatus/code")
        .and_then(Value::as_u64)
        .and_then(|code| u16::try_from(code).ok());
    Request {
        user: text(event, "/user/username"),
        verb: text(event, "/verb"),
        group: text(event, "/objectRef/apiGroup"),
        resource: text(event, "/objectRef/resource"),
        subresource: text(event, "/objectRef/subresource"),
        namespace: text(event, "/objectRef/namespace"),
        name: text(event, "/objectRef/name"),
        code: code.unwrap_or_default(),
        message: text(event, "/responseStatus/message"),
        user_agent: text(event, "/userAgent"),
        uri: text(event, "/requestURI"),
        credential: text(event, "/user/extra/authentication.kubernetes.io~1credential-id/0"),
        is_forbidden: text(event, "/annotations/authorization.k8s.io~1decision") == "forbid",
        replicas: replicas(&event["requestObject"]),
    }
}

/// Extracts `spec.replicas` from a Scale object, a merge patch or a JSON patch.
fn replicas(body: &Value) -> Option<u32> {
    let operations = body.as_array().into_iter().flatten();
    let mut written = operations.filter(|operation| operation["op"] != "test" && operation["path"] == "/spec/replicas");
    let count = match written.next() {
        Some(operation) => &operation["value"],
        None => body.pointer("/spec/replicas")?,
    };
    u32::try_from(count.as_u64()?).ok()
}

fn text(event: &Value, pointer: &str) -> String {
    let text = event.pointer(pointer).and_then(Value::as_str);
    text.unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs::OpenOptions;
    use std::io::Write;

    use serde_json::json;

    use super::*;

    fn line(verb: &str, stage: &str) -> String {
        let event = json!({
            "stage": stage, "verb": verb, "requestURI": "/apis/apps/v1/namespaces/a/deployments/web/scale?x=1",
            "user": {
                "username": "system:serviceaccount:ops:operator",
                "extra": {"authentication.kubernetes.io/credential-id": ["JTI=1"]},
            },
            "userAgent": "operator/1", "requestObject": [
                {"op": "test", "path": "/spec/replicas", "value": 2}, {"op": "replace", "path": "/spec/replicas", "value": 3},
            ],
            "objectRef": {"apiGroup": "apps", "resource": "deployments", "subresource": "scale", "namespace": "a", "name": "web"},
            "responseStatus": {"code": 409, "message": "stale"}, "annotations": {"authorization.k8s.io/decision": "forbid"},
        });
        format!("{event}\n")
    }

    #[test]
    fn forbidden_since_returns_only_the_users_denied_requests() {
        let directory = tempfile::TempDir::new().unwrap();
        let path = directory.path().join("audit.log");
        let allowed = line("get", "ResponseComplete").replace("forbid", "allow");
        let denied = line("patch", "ResponseComplete");
        let received = line("list", "RequestReceived");
        std::fs::write(&path, [allowed, denied, received].concat()).unwrap();
        let log = AuditLog::new(&path);
        let found = |user: &str| log.forbidden_since(AuditLog::start(), user).unwrap();
        let verbs: Vec<String> = found("system:serviceaccount:ops:operator")
            .into_iter()
            .map(|request| request.verb)
            .collect();
        assert_eq!(verbs, ["patch"]);
        assert_eq!(found("system:serviceaccount:ops:other"), []);
    }

    #[test]
    fn audit_log_returns_only_complete_lines_written_after_the_mark() {
        let directory = tempfile::TempDir::new().unwrap();
        let path = directory.path().join("audit.log");
        std::fs::write(&path, line("get", "ResponseComplete")).unwrap();
        let log = AuditLog::new(&path);
        let mark = log.mark().unwrap();
        let mut file = OpenOptions::new().append(true).open(&path).unwrap();
        file.write_all(line("patch", "ResponseComplete").as_bytes()).unwrap();
        file.write_all(b"{\"stage\":\"Resp").unwrap();

        let requests = log.since(mark).unwrap();
        let expected = Request {
            user: "system:serviceaccount:ops:operator".into(),
            verb: "patch".into(),
            group: "apps".into(),
            resource: "deployments".into(),
            subresource: "scale".into(),
            namespace: "a".into(),
            name: "web".into(),
            code: 409,
            message: "stale".into(),
            user_agent: "operator/1".into(),
            uri: "/apis/apps/v1/namespaces/a/deployments/web/scale?x=1".into(),
            credential: "JTI=1".into(),
            is_forbidden: true,
            replicas: Some(3),
        };
        assert_eq!(requests, [expected]);
    }

    #[test]
    fn replica_count_is_read_from_a_scale_object_a_merge_patch_or_a_json_patch() {
        let whole = json!({"kind": "Scale", "spec": {"replicas": 4}});
        let merge = json!({"metadata": {"resourceVersion": "1"}, "spec": {"replicas": 4}});
        let operations = json!([{"op": "test", "path": "/metadata/uid", "value": "a"}, {"op": "add", "path": "/spec/replicas", "value": 4}]);
        assert_eq!([whole, merge, operations].map(|body| replicas(&body)), [Some(4); 3]);
        assert_eq!(replicas(&Value::Null), None);
    }

    #[test]
    fn watch_start_and_end_are_reported_separately() {
        let directory = tempfile::TempDir::new().unwrap();
        let path = directory.path().join("audit.log");
        let lines = ["ResponseStarted", "ResponseComplete"].map(|stage| line("watch", stage));
        std::fs::write(&path, lines.concat() + &line("list", "ResponseComplete")).unwrap();
        let (log, mark) = (AuditLog::new(&path), Mark(0));
        let verbs = |requests: Vec<Request>| requests.into_iter().map(|request| request.verb).collect::<Vec<_>>();
        assert_eq!(verbs(log.since(mark).unwrap()), ["watch", "list"]);
        assert_eq!(verbs(log.watches_ended_since(mark).unwrap()), ["watch"]);
        let mark = Mark(u64::try_from(lines[0].len()).unwrap());
        assert_eq!(verbs(log.since(mark).unwrap()), ["list"]);
        assert_eq!(verbs(log.watches_ended_since(mark).unwrap()), ["watch"]);
    }
}
