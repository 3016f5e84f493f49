//! Each test violates one rule, and checks that only that violation is reported.

use super::*;
use crate::recorder::Callee;

fn second(second: i64) -> Timestamp {
    Timestamp::from_second(1_000 + second).unwrap()
}

fn sizes(sizes: &[(i64, u32)]) -> Vec<Revision> {
    let revision = |(at, replicas): &(i64, u32)| Revision {
        revision: at.to_string(),
        at: second(*at),
        replicas: *replicas,
    };
    sizes.iter().map(revision).collect()
}

fn call(at: i64, pod: &str, path: &str, said: &str) -> Call {
    Call {
        at: second(at),
        callee: Callee {
            namespace: "x".to_owned(),
            pod: pod.to_owned(),
            uid: format!("uid-of-{pod}"),
        },
        caller: String::new(),
        method: "GET".to_owned(),
        path: path.to_owned(),
        sent: String::new(),
        said: said.to_owned(),
        is_passed_on: true,
        heard: Heard::Status(200),
        answered: Some(second(at)),
    }
}

const READING: Reading = Reading {
    removes: |call| call.path.strip_prefix("/leave/").map(str::to_owned),
    serves: |call| call.path == "/clients" && call.said != "0",
    lists: |call| (call.path == "/members").then(|| call.said.split(' ').map(str::to_owned).collect()),
    proof: SignedDuration::from_secs(2),
    times: 1,
};

fn broken(sizes_: &[(i64, u32)], calls: &[Call]) -> Vec<String> {
    broken_rules("db", 0, &sizes(sizes_), calls, &READING)
}

fn proven() -> Vec<Call> {
    vec![
        call(1, "db-2", "/leave/db-2", ""),
        call(5, "db-0", "/members", "db-0 db-1"),
        call(5, "db-1", "/members", "db-0 db-1"),
    ]
}

#[test]
fn checker_accepts_a_scale_down_that_all_remaining_members_recently_confirmed() {
    assert_eq!(broken(&[(0, 3), (6, 2)], &proven()), Vec::<String>::new());
}

#[test]
fn checker_flags_a_scale_down_without_a_leave_call_or_a_proof() {
    assert_eq!(
        broken(&[(0, 2), (6, 1)], &[]),
        [
            format!("db-1 went at 6: {}", Wrong::OtherPod),
            format!("db-1 went at 6: {}: db-0 was never asked", Wrong::NotAffirmed)
        ]
    );
    let leave = [call(1, "db-1", "/leave/db-1", "")];
    assert_eq!(
        broken(&[(0, 2), (6, 1)], &leave),
        [format!("db-1 went at 6: {}: db-0 was never asked", Wrong::NotAffirmed)]
    );
}

#[test]
fn checker_ignores_a_leave_call_to_an_earlier_pod_of_the_same_name() {
    let again = [(0, 3), (6, 2), (7, 3), (8, 2)];
    let mut calls = proven();
    calls.extend(["db-0", "db-1"].map(|pod| call(8, pod, "/members", "db-0 db-1")));
    assert_eq!(broken(&again, &calls), [format!("db-2 went at 8: {}", Wrong::OtherPod)]);
}

#[test]
fn checker_flags_a_departed_member_that_serves_clients_again() {
    let mut calls = proven();
    // The leaver may have clients until a survivor reports it gone.
    calls.push(call(4, "db-2", "/clients", "7"));
    assert_eq!(broken(&[(0, 3), (6, 2)], &calls), Vec::<String>::new());
    calls.push(call(5, "db-2", "/clients", "7"));
    assert_eq!(
        broken(&[(0, 3), (6, 2)], &calls),
        [format!("db-2 went at 6: {}", Wrong::Serving)]
    );
}

#[test]
fn checker_flags_a_proof_that_is_too_old_or_still_lists_the_leaving_member() {
    let mut calls = proven();
    calls.push(call(6, "db-1", "/members", "db-0 db-1 db-2"));
    assert_eq!(
        broken(&[(0, 3), (6, 2)], &calls),
        [format!("db-2 went at 6: {}: db-1 still listed it", Wrong::NotAffirmed)]
    );
    let late = broken(&[(0, 3), (9, 2)], &proven());
    assert_eq!(late.len(), 1, "{late:?}");
    assert_eq!(late[0].matches("had said so 4s ago").count(), 2, "{late:?}");
}

#[test]
fn checker_flags_two_members_that_leave_or_are_removed_at_once() {
    assert_eq!(
        broken(&[(0, 3), (6, 1)], &[]),
        [format!("db-1 went at 6: {}", Wrong::SeveralAtOnce)]
    );
    let mut calls = proven();
    calls.insert(1, call(2, "db-1", "/leave/db-1", ""));
    assert_eq!(
        broken(&[(0, 3), (6, 2)], &calls),
        [format!("db-1 while db-2 was leaving: {}", Wrong::TwoLeave)]
    );
    calls.remove(1);
    calls.push(call(8, "db-1", "/leave/db-1", ""));
    assert_eq!(broken(&[(0, 3), (6, 2)], &calls), Vec::<String>::new());
}

#[test]
fn checker_flags_a_repeated_leave_call() {
    let mut calls = proven();
    calls.insert(1, call(2, "db-2", "/leave/db-2", ""));
    assert_eq!(
        broken(&[(0, 3), (6, 2)], &calls),
        [format!("db-2: {} (2 times)", Wrong::ToldTwice)]
    );
    // A call that never reached the pod does not count.
    calls[0].is_passed_on = false;
    assert_eq!(broken(&[(0, 3), (6, 2)], &calls), Vec::<String>::new());
}

#[test]
fn removal_times_are_measured_from_the_member_lists_of_the_remaining_members() {
    let mut calls = proven();
    // db-1 omits the leaver at second 2, lists it again at 3, and omits it from 4 on.
    calls.push(call(2, "db-1", "/members", "db-0 db-1"));
    calls.push(call(3, "db-1", "/members", "db-0 db-1 db-2"));
    calls.push(call(4, "db-1", "/members", "db-0 db-1"));
    calls.push(call(9, "db-0", "/members", "db-0 db-1"));
    calls.push(call(10, "db-1", "/members", "db-0 db-1"));
    let end = |second_: i64| PodEnd {
        pod: "db-2".to_owned(),
        at: second(second_),
    };
    let measured = removals("db", 0, &sizes(&[(0, 3), (6, 2)]), &calls, &[end(-1), end(8)], &READING);
    let seconds = |seconds| Some(SignedDuration::from_secs(seconds));
    let expected = RemovalTimes {
        member: "db-2".to_owned(),
        proof_to_patch: seconds(1),
        oldest_member_list: seconds(1),
        agreed_after: seconds(2),
    };
    assert_eq!(measured, std::slice::from_ref(&expected));
    // Now no member is queried after the pod's deletion, and db-0 still lists the leaver.
    calls.retain(|call| call.at < second(5));
    calls.push(call(5, "db-0", "/members", "db-0 db-1 db-2"));
    let unproven = RemovalTimes {
        proof_to_patch: None,
        oldest_member_list: seconds(2),
        agreed_after: None,
        ..expected
    };
    assert_eq!(
        removals("db", 0, &sizes(&[(0, 3), (6, 2)]), &calls, &[end(8)], &READING),
        [unproven]
    );
}

#[test]
fn count_of_members_in_transit_includes_both_leaving_and_joining_members() {
    let mut calls = proven();
    let most = |calls: &[Call]| most_in_transit("db", 0, &sizes(&[(0, 3), (6, 2), (7, 3)]), calls, &READING);
    let all = "db-0 db-1 db-2";
    calls.extend((0..3).map(|ordinal| call(8, &format!("db-{ordinal}"), "/members", all)));
    assert_eq!(most(&calls), 1);
    // db-1 starts to leave before db-2 has rejoined, so two members are in transit.
    calls.push(call(7, "db-1", "/leave/db-1", ""));
    assert_eq!(most(&calls), 2);
    // db-1 starts to leave only after db-2 has rejoined.
    let last = calls.len() - 1;
    calls[last] = call(9, "db-1", "/leave/db-1", "");
    assert_eq!(most(&calls), 1);
}
