//! The statuses, events, logs and advice from which users diagnose a problem.

mod advice;
mod describe;
mod logs;
mod on_call;
