//! Loopback addresses and name resolution for pods that run as local processes.
//!
//! On Linux all of 127.0.0.0/8 is local, so each pod gets its own address there and can use its usual ports.

use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

/// Returns a random loopback address. With fifteen million candidates, a collision is very unlikely.
pub fn new_address() -> Ipv4Addr {
    let drawn = RandomState::new().hash_one(0).to_le_bytes();
    // Avoid 0 and 255: other local services listen on 127.0.x.y, and both look like network addresses.
    let part = |byte: u8| byte.clamp(1, 254);
    Ipv4Addr::new(127, part(drawn[0]), part(drawn[1]), part(drawn[2]))
}

/// A directory with one file per host name. It stands in for a headless Service's DNS records of pods, Ready or not.
#[derive(Debug, Clone)]
pub struct Hosts {
    directory: PathBuf,
}

impl Hosts {
    /// Opens the directory, creating it if necessary.
    pub fn open(directory: impl Into<PathBuf>) -> io::Result<Self> {
        let directory = directory.into();
        fs::create_dir_all(&directory)?;
        Ok(Self { directory })
    }

    /// Returns the directory in which processes resolve host names.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Sets the address of `host` atomically.
    pub fn set(&self, host: &str, address: IpAddr) -> io::Result<()> {
        let half = self.directory.join(format!(".{host}"));
        fs::write(&half, address.to_string())?;
        fs::rename(half, self.directory.join(host))
    }

    /// Removes the record of `host`.
    pub fn remove(&self, host: &str) {
        // Ignore the error, because the host may never have had a record.
        let _ = fs::remove_file(self.directory.join(host));
    }

    /// Returns the address of `host`.
    pub fn get(&self, host: &str) -> Option<IpAddr> {
        let text = fs::read_to_string(self.directory.join(host)).ok()?;
        text.trim().parse().ok()
    }

    /// Returns the other hosts of the same Service, sorted.
    pub fn neighbours(&self, of: &str) -> Vec<String> {
        let domain = |host: &str| host.split_once('.').map(|(_, domain)| domain.to_owned());
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let hosts = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        let mut hosts: Vec<_> = hosts
            .filter(|host| host != of && !host.starts_with('.') && domain(host) == domain(of))
            .collect();
        hosts.sort();
        hosts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_of_a_host_are_the_other_hosts_of_its_service() {
        let directory = tempfile::TempDir::new().unwrap();
        let hosts = Hosts::open(directory.path()).unwrap();
        for host in ["b-0.b.x", "a-1.a.x", "a-0.a.x"] {
            hosts.set(host, new_address().into()).unwrap();
        }
        assert_eq!(hosts.neighbours("a-0.a.x"), ["a-1.a.x"]);
        hosts.remove("a-1.a.x");
        assert_eq!(hosts.get("a-1.a.x"), None);
        assert!(hosts.get("a-0.a.x").unwrap().is_loopback());
    }
}
