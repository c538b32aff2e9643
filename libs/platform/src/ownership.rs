//! Keeps a command that runs with `sudo` from leaving files that the service's user can't use.
//!
//! A process [`watch`]es its data directories before it writes to them, and calls [`hand_back`] before
//! it exits. The directory's owner can rename its entries at any time, so links are never followed, and
//! files that belonged to root beforehand are left alone.

use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::{AtFlags, Dir, FileType, Gid, Mode, OFlags, Stat, Uid};
use rustix::fs::{fchown, fstat, open, openat, statat};
use std::collections::BTreeSet;
use std::ffi::CStr;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// Data directories are shallower than this, but a database can also be in a home directory.
const MAX_DEPTH: usize = 4;
const DIRECTORY_FLAGS: OFlags = OFlags::DIRECTORY.union(OFlags::CLOEXEC);

static WATCHED: Mutex<Vec<WatchedDirectory>> = Mutex::new(Vec::new());

struct WatchedDirectory {
    handle: OwnedFd,
    /// The inodes that belonged to root before this process wrote anything.
    root_inodes: BTreeSet<u64>,
}

/// Does nothing unless this process runs as root, and `dir` belongs to another user.
pub fn watch(dir: &Path) {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let Ok(handle) = open(dir, DIRECTORY_FLAGS, Mode::empty()) else { return };
    if !fstat(&handle).is_ok_and(|stat| stat.st_uid != 0) {
        return;
    }

    let mut root_inodes = BTreeSet::new();
    visit(handle.as_fd(), MAX_DEPTH, &mut |_, _, stat| {
        root_inodes.insert(stat.st_ino);
    });
    let mut watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
    watched.push(WatchedDirectory { handle, root_inodes });
}

/// Gives everything that root has created in a watched directory to that directory's owner.
pub fn hand_back() {
    let watched = std::mem::take(&mut *WATCHED.lock().unwrap_or_else(PoisonError::into_inner));
    for WatchedDirectory { handle, root_inodes } in watched {
        let Ok(owner) = fstat(&handle) else { continue };
        visit(handle.as_fd(), MAX_DEPTH, &mut |parent, name, _| {
            let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
            let Ok(file) = openat(parent, name, flags, Mode::empty()) else { return };
            let Ok(stat) = fstat(&file) else { return };
            // A file with a second link may also exist outside the directory.
            let has_one_name = is_directory(&stat) || stat.st_nlink == 1;
            if has_one_name && !root_inodes.contains(&stat.st_ino) {
                let (user, group) = (Uid::from_raw(owner.st_uid), Gid::from_raw(owner.st_gid));
                fchown(&file, Some(user), Some(group)).ok();
            }
        });
    }
}

/// Calls `visitor` with the parent, name and status of each entry under `dir` that belongs to root.
fn visit(dir: BorrowedFd<'_>, depth: usize, visitor: &mut dyn FnMut(BorrowedFd<'_>, &CStr, &Stat)) {
    let Ok(entries) = Dir::read_from(dir) else { return };
    for entry in entries.map_while(Result::ok) {
        let name = entry.file_name();
        if name == c"." || name == c".." {
            continue;
        }
        let Ok(stat) = statat(dir, name, AtFlags::SYMLINK_NOFOLLOW) else { continue };
        if is_directory(&stat)
            && depth > 1
            && let Ok(child) = openat(dir, name, DIRECTORY_FLAGS | OFlags::NOFOLLOW, Mode::empty())
        {
            visit(child.as_fd(), depth - 1, visitor);
        }
        if stat.st_uid == 0 {
            visitor(dir, name, &stat);
        }
    }
}

fn is_directory(stat: &Stat) -> bool {
    FileType::from_raw_mode(stat.st_mode).is_dir()
}
