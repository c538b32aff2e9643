//! Decodes a body while it arrives, and cuts it off at its limit.
//!
//! Decoders write into an [`Outlet`], which refuses everything beyond the limit. So a small body
//! that expands to gigabytes costs no more than the limit. The memory of the decoders themselves is
//! limited by their formats (gzip and deflate 32 KiB, brotli 16 MiB) or here (zstd 8 MiB, RFC
//! 9659). It counts for the budget of all checks ([`crate::probe::budget`]).
//!
//! A body with several codings is decoded in reverse order. With an unknown coding the body stays
//! as it is, as in browsers.
//!
//! To add a coding, add a variant to [`Coding`] and to [`Stage`].

use super::gunzip::Gunzip;
use super::inflate::Inflate;
use super::unbrotli::Unbrotli;
use crate::probe::limits;
use ::http::HeaderMap;
use ::http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use hyperverge_agent_core::judge::BodyReader;
use std::io::{self, Write};
use std::mem;
use zstd::stream::write::Decoder as ZstdDecoder;

/// The largest window that a client must accept (RFC 9659), as a power of two.
const ZSTD_WINDOW_LOG: u32 = 23;
/// The window of deflate (RFC 1951, section 2).
const INFLATE_WINDOW: usize = 32 * 1024;
/// Memory of zstd's decoder besides its window.
const ZSTD_STATE: usize = 160 * 1024;

/// The accepted codings, as the value of `Accept-Encoding`.
pub(super) const ACCEPTED: &str = "gzip, br, zstd";

/// The body could not be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Broken;

/// Codings of RFC 9110, section 8.4.1, and IANA's registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Coding {
    Gzip,
    Deflate,
    Brotli,
    Zstd,
}

impl Coding {
    /// The codings in the order in which they were applied. Empty if one of them is unknown.
    fn all(headers: &HeaderMap) -> Vec<Self> {
        let values = headers.get_all(CONTENT_ENCODING).iter();
        let words = values.flat_map(|value| value.to_str().unwrap_or("?").split(','));
        let words = words.map(|word| word.trim().to_ascii_lowercase());
        let codings = words.filter(|word| !matches!(word.as_str(), "" | "identity")).map(|word| {
            match word.as_str() {
                "gzip" | "x-gzip" => Some(Self::Gzip),
                "deflate" => Some(Self::Deflate),
                "br" => Some(Self::Brotli),
                "zstd" => Some(Self::Zstd),
                _ => None,
            }
        });
        codings.collect::<Option<_>>().unwrap_or_default()
    }
}

/// Reads a body, chunk by chunk.
pub(super) struct Intake<'a> {
    stage: Stage<'a>,
    /// Whether any data has arrived. An empty body is complete in every coding.
    fed: bool,
}

enum Stage<'a> {
    Plain(Outlet<'a>),
    /// The body has too many codings.
    Refused(Outlet<'a>),
    Gzip(Box<Gunzip<Outlet<'a>>>),
    Deflate(Box<Inflate<Outlet<'a>>>),
    Brotli(Box<Unbrotli<Outlet<'a>>>),
    Zstd(Box<ZstdDecoder<'static, Outlet<'a>>>),
}

/// Where a decoder writes to.
enum Outlet<'a> {
    Reader {
        reader: BodyReader<'a>,
        limit: usize,
    },
    /// The output has another coding.
    Next {
        stage: Box<Stage<'a>>,
        bytes: usize,
    },
}

impl<'a> Outlet<'a> {
    /// Temporarily replaces an outlet that was taken.
    fn closed() -> Self {
        Self::Reader { reader: BodyReader::sampling(), limit: 0 }
    }

    fn reader(&mut self) -> &mut BodyReader<'a> {
        match self {
            Self::Reader { reader, .. } => reader,
            Self::Next { stage, .. } => stage.outlet().reader(),
        }
    }

    /// Ends the inner coding.
    fn finish(&mut self) -> io::Result<()> {
        match self {
            Self::Next { stage, bytes } if *bytes > 0 => stage.finish(),
            _ => Ok(()),
        }
    }
}

impl Write for Outlet<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = match self {
            Self::Reader { reader, limit } => reader.take(bytes, *limit),
            // Stop if the data never becomes a body.
            Self::Next { bytes: before, .. } if *before > limits::DECODED_BYTES => false,
            Self::Next { stage, bytes: before } => {
                *before = before.saturating_add(bytes.len());
                stage.write(bytes)?;
                true
            }
        };
        if taken { Ok(bytes.len()) } else { Err(io::ErrorKind::QuotaExceeded.into()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> Stage<'a> {
    fn new(coding: Coding, outlet: Outlet<'a>) -> Self {
        match coding {
            Coding::Gzip => Self::Gzip(Box::new(Gunzip::new(outlet))),
            Coding::Deflate => Self::Deflate(Box::new(Inflate::new(outlet))),
            Coding::Brotli => Self::Brotli(Box::new(Unbrotli::new(outlet))),
            Coding::Zstd => zstd(outlet),
        }
    }

    fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(outlet) => outlet.write_all(chunk),
            Self::Refused(_) => Err(io::ErrorKind::Unsupported.into()),
            Self::Gzip(decoder) => decoder.take(chunk, Outlet::closed),
            Self::Deflate(decoder) => decoder.write_all(chunk),
            Self::Brotli(decoder) => decoder.write_all(chunk),
            Self::Zstd(decoder) => decoder.write_all(chunk),
        }
    }

    fn finish(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(_) | Self::Refused(_) => Ok(()),
            Self::Gzip(decoder) => decoder.finish(),
            Self::Deflate(decoder) => decoder.finish(),
            Self::Brotli(decoder) => decoder.finish(),
            Self::Zstd(decoder) => decoder.do_finish(),
        }?;
        self.outlet().finish()
    }

    fn outlet(&mut self) -> &mut Outlet<'a> {
        match self {
            Self::Plain(outlet) | Self::Refused(outlet) => outlet,
            Self::Gzip(decoder) => decoder.get_mut(),
            Self::Deflate(decoder) => decoder.get_mut(),
            Self::Brotli(decoder) => decoder.get_mut(),
            Self::Zstd(decoder) => decoder.get_mut(),
        }
    }

    /// Memory of the decoders. zstd uses only the part of its window that it has written, and
    /// untouched pages need no memory.
    fn memory(&mut self) -> usize {
        let decoded = usize::try_from(self.outlet().reader().bytes()).unwrap_or(usize::MAX);
        let decoder = match self {
            Self::Plain(_) | Self::Refused(_) => 0,
            Self::Gzip(_) | Self::Deflate(_) => INFLATE_WINDOW,
            Self::Brotli(decoder) => decoder.memory(),
            Self::Zstd(_) => ZSTD_STATE.saturating_add(decoded),
        };
        match self.outlet() {
            Outlet::Next { stage, .. } => decoder.saturating_add(stage.memory()),
            Outlet::Reader { .. } => decoder,
        }
    }
}

impl<'a> Intake<'a> {
    /// Passes the body that `headers` describe to `reader`, at most `limit` bytes of it.
    pub(super) fn new(headers: &HeaderMap, reader: BodyReader<'a>, limit: usize) -> Self {
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let reader = reader.declared(content_type);
        let mut stage = Stage::Plain(Outlet::Reader { reader, limit });
        let codings = Coding::all(headers);
        if codings.len() > limits::CODINGS {
            let outlet = mem::replace(stage.outlet(), Outlet::closed());
            return Self { stage: Stage::Refused(outlet), fed: false };
        }
        for coding in codings {
            let outlet = match stage {
                Stage::Plain(outlet) => outlet,
                inner => Outlet::Next { stage: Box::new(inner), bytes: 0 },
            };
            stage = Stage::new(coding, outlet);
        }
        Self { stage, fed: false }
    }

    /// Reads `chunk`. Returns `Ok(false)` once the body exceeds the limit.
    pub(super) fn take(&mut self, chunk: &[u8]) -> Result<bool, Broken> {
        if let Stage::Plain(Outlet::Reader { reader, limit }) = &mut self.stage {
            return Ok(reader.take(chunk, *limit));
        }
        self.fed |= !chunk.is_empty();
        let written = self.stage.write(chunk);
        self.unless_cut(written)
    }

    /// Ends the body. Its coding must be complete too.
    pub(super) fn finish(&mut self) -> Result<(), Broken> {
        if !self.fed {
            return Ok(());
        }
        let finished = self.stage.finish();
        self.unless_cut(finished).map(|_| ())
    }

    /// Memory in bytes: the part of the body that is kept, and the decoders.
    pub(super) fn memory(&mut self) -> usize {
        let kept = self.stage.outlet().reader().memory();
        kept.saturating_add(self.stage.memory())
    }

    /// The reader, with the body so far.
    pub(super) fn reader(&mut self) -> &BodyReader<'a> {
        self.stage.outlet().reader()
    }

    /// Returns the reader with the body.
    pub(super) fn into_reader(mut self) -> BodyReader<'a> {
        let reader = self.stage.outlet().reader();
        let mut reader = mem::replace(reader, BodyReader::sampling());
        reader.end();
        reader
    }

    /// A decoder may fail because the limit was reached. That is not an error.
    fn unless_cut(&mut self, done: io::Result<()>) -> Result<bool, Broken> {
        match done {
            _ if self.stage.outlet().reader().cut() => Ok(false),
            Ok(()) => Ok(true),
            Err(_) => Err(Broken),
        }
    }
}

fn zstd(outlet: Outlet<'_>) -> Stage<'_> {
    let raw = zstd::stream::raw::Decoder::new().and_then(|mut raw| {
        use zstd::zstd_safe::DParameter;
        raw.set_parameter(DParameter::WindowLogMax(ZSTD_WINDOW_LOG))?;
        Ok(raw)
    });
    match raw {
        Ok(raw) => Stage::Zstd(Box::new(ZstdDecoder::with_decoder(outlet, raw))),
        // Without memory for a decoder, the body stays as it is.
        Err(_) => Stage::Plain(outlet),
    }
}
