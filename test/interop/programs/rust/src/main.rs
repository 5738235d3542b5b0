//! `rounds HOSTS PATH SESSION_MS` with the crate `zookeeper`: see other-clients.long.ts.
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{env, io, thread};
use zookeeper::{Acl, CreateMode, ZkResult, ZooKeeper};

fn main() {
    let args: Vec<String> = env::args().collect();
    let path = &args[2];
    let timeout = Duration::from_millis(args[3].parse().unwrap());
    let zk = ZooKeeper::connect(&args[1], timeout, |_| {}).unwrap();
    create(&zk, &format!("{path}/alive"), CreateMode::Ephemeral).unwrap();
    println!("READY");
    for _ in io::stdin().lines() {
        println!("ROUND {}", round(&zk, path));
    }
}

fn round(zk: &ZooKeeper, path: &str) -> String {
    let is_done = &AtomicBool::new(false);
    thread::scope(|scope| {
        let readers = ["a", "b", "c"]
            .map(|name| scope.spawn(move || read_until(zk, &format!("{path}/{name}"), is_done)));
        let created = create(zk, &format!("{path}/job-"), CreateMode::PersistentSequential);
        is_done.store(true, Ordering::SeqCst);
        let answers = readers.map(|reader| reader.join().unwrap());
        format!("{} {}", describe(created), answers.join(" "))
    })
}

/// The distinct answers, with commas between them.
fn read_until(zk: &ZooKeeper, path: &str, is_done: &AtomicBool) -> String {
    let mut answers = BTreeSet::new();
    while answers.is_empty() || !is_done.load(Ordering::SeqCst) {
        let answer = zk.get_data(path, false);
        answers.insert(describe(answer.map(|(data, _)| String::from_utf8_lossy(&data).into())));
    }
    Vec::from_iter(answers).join(",")
}

fn create(zk: &ZooKeeper, path: &str, mode: CreateMode) -> ZkResult<String> {
    zk.create(path, vec![], Acl::open_unsafe().clone(), mode)
}

fn describe(result: ZkResult<String>) -> String {
    result.unwrap_or_else(|error| format!("{error:?}"))
}
