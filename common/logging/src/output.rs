//! A log writer that counts the lines it fails to write.

use std::io::{self, ErrorKind, Write};
use std::sync::{Arc, OnceLock};
use tracing_appender::non_blocking::ErrorCounter;

/// A writer that never returns an error, and counts failed lines as lost instead.
pub(crate) struct Output<W> {
    out: W,
    /// Whether the last line was written successfully.
    works: bool,
    /// Whether the last line was only partially written.
    torn: bool,
    failed: usize,
    reported: usize,
    dropped: Arc<OnceLock<ErrorCounter>>,
}

impl<W: Write> Output<W> {
    pub(crate) fn new(out: W) -> Self {
        let dropped = Arc::default();
        Self { out, works: true, torn: false, failed: 0, reported: 0, dropped }
    }

    /// Returns the cell in which to store the log queue's dropped-line counter, once the queue has
    /// been created.
    pub(crate) fn dropped_by_the_queue(&self) -> Arc<OnceLock<ErrorCounter>> {
        self.dropped.clone()
    }

    fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.torn {
            self.out.write_all(b"\n")?;
            self.torn = false;
        }

        let mut rest = line;
        while !rest.is_empty() {
            match self.out.write(rest) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(written) => rest = &rest[written..],
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            self.torn = !rest.is_empty();
        }
        Ok(())
    }

    /// Returns the number of lines lost since the last report, or `None` if there are none or
    /// writes are still failing.
    fn new_losses(&mut self) -> Option<usize> {
        let dropped = self.dropped.get().map_or(0, ErrorCounter::dropped_lines);
        let lost = self.failed.saturating_add(dropped);
        let new = lost - self.reported;
        if !self.works || new == 0 {
            return None;
        }
        self.reported = lost;
        Some(new)
    }
}

impl<W: Write> Write for Output<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.works = self.write_line(line).is_ok();
        self.failed = self.failed.saturating_add(usize::from(!self.works));
        Ok(line.len())
    }

    /// Reports lost lines. This is called when the queue is empty, so the report itself won't be
    /// dropped.
    fn flush(&mut self) -> io::Result<()> {
        if let Some(lines) = self.new_losses() {
            tracing::warn!(lines, "log lines were lost");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A fake disk with limited free space.
    struct Disk {
        text: String,
        room: usize,
    }

    impl Write for &mut Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let fits = bytes.len().min(self.room);
            if fits == 0 {
                return Err(ErrorKind::StorageFull.into());
            }
            self.room -= fits;
            self.text.push_str(std::str::from_utf8(&bytes[..fits]).expect("text"));
            Ok(fits)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_full_disk_loses_lines_and_tears_none_of_the_later_ones() {
        let mut disk = Disk { text: String::new(), room: 6 };
        let mut output = Output::new(&mut disk);
        for line in ["one\n", "two\n", "three\n"] {
            assert_eq!(output.write(line.as_bytes()).expect("never fails"), line.len());
        }
        assert_eq!(output.new_losses(), None, "a report would be lost as well");

        output.out.room = 100;
        output.write_all(b"four\n").expect("never fails");
        assert_eq!(output.new_losses(), Some(2));
        assert_eq!(output.new_losses(), None);
        assert_eq!(disk.text, "one\ntw\nfour\n");
    }
}
