//! Streaming decompression of response bodies, with truncation at a size limit.
//!
//! Decoders write to a [`BodySink`], which rejects data beyond the limit, so a decompression bomb
//! costs no more than the limit. The decoders' own memory is bounded either by the format (32 KiB
//! for gzip and deflate, 16 MiB for brotli) or by this module (8 MiB for zstd, per RFC 9659). That
//! memory counts towards the budget shared by all checks ([`crate::probe::budget`]).
//!
//! Multiple content codings are decoded in reverse order. If a coding is unknown, the body is left
//! undecoded, as browsers do.
//!
//! To support a new coding, add a variant to [`ContentCoding`] and to [`DecoderStage`].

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

/// Base-2 logarithm of the largest zstd window that a client must accept (RFC 9659).
const ZSTD_WINDOW_LOG: u32 = 23;
/// Size of the deflate window (RFC 1951, section 2).
const INFLATE_WINDOW: usize = 32 * 1024;
/// Memory used by the zstd decoder, excluding its window.
const ZSTD_STATE: usize = 160 * 1024;

/// Value of the `Accept-Encoding` request header.
pub(super) const ACCEPTED: &str = "gzip, br, zstd";

/// The body could not be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Broken;

/// A content coding from RFC 9110, section 8.4.1, or the IANA registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Coding {
    Gzip,
    Deflate,
    Brotli,
    Zstd,
}

impl Coding {
    /// Returns the codings in the order they were applied, or an empty list if any is unknown.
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

/// Incrementally decodes a response body.
pub(super) struct Intake<'a> {
    stage: Stage<'a>,
    /// Whether any data has been received. An empty body is valid regardless of its coding.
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

/// The destination of a decoder's output.
enum Outlet<'a> {
    Reader {
        reader: BodyReader<'a>,
        limit: usize,
    },
    /// Feeds the output to the decoder for the next coding.
    Next {
        stage: Box<Stage<'a>>,
        bytes: usize,
    },
}

impl<'a> Outlet<'a> {
    /// Returns a sink that accepts no data, for use with `mem::replace`.
    fn closed() -> Self {
        Self::Reader { reader: BodyReader::sample_only(), limit: 0 }
    }

    fn reader(&mut self) -> &mut BodyReader<'a> {
        match self {
            Self::Reader { reader, .. } => reader,
            Self::Next { stage, .. } => stage.outlet().reader(),
        }
    }

    /// Finishes the next decoder stage, if it has received any data.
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
            Self::Reader { reader, limit } => reader.push(bytes, *limit),
            // Limit intermediate output too, because it might never decode to any body bytes.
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

    /// Returns the memory used by this and all later stages, in bytes.
    ///
    /// For zstd, only the written part of the window is counted, because untouched pages use no
    /// memory.
    fn memory(&mut self) -> usize {
        let decoded = usize::try_from(self.outlet().reader().bytes_read()).unwrap_or(usize::MAX);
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
    /// Creates a decoder for the codings in `headers` that passes at most `limit` bytes to
    /// `reader`.
    pub(super) fn new(headers: &HeaderMap, reader: BodyReader<'a>, limit: usize) -> Self {
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let reader = reader.with_content_type(content_type);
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

    /// Decodes `chunk`. Returns `Ok(false)` once the body exceeds the limit.
    pub(super) fn take(&mut self, chunk: &[u8]) -> Result<bool, Broken> {
        if let Stage::Plain(Outlet::Reader { reader, limit }) = &mut self.stage {
            return Ok(reader.push(chunk, *limit));
        }
        self.fed |= !chunk.is_empty();
        let written = self.stage.write(chunk);
        self.unless_cut(written)
    }

    /// Signals the end of the body, returning an error if the compressed stream is incomplete.
    pub(super) fn finish(&mut self) -> Result<(), Broken> {
        if !self.fed {
            return Ok(());
        }
        let finished = self.stage.finish();
        self.unless_cut(finished).map(|_| ())
    }

    /// Returns the memory used by the buffered body and the decoders, in bytes.
    pub(super) fn memory(&mut self) -> usize {
        let kept = self.stage.outlet().reader().memory_usage();
        kept.saturating_add(self.stage.memory())
    }

    /// Returns the reader that holds the body decoded so far.
    pub(super) fn reader(&mut self) -> &BodyReader<'a> {
        self.stage.outlet().reader()
    }

    /// Consumes the decoder and returns the reader that holds the decoded body.
    pub(super) fn into_reader(mut self) -> BodyReader<'a> {
        let reader = self.stage.outlet().reader();
        let mut reader = mem::replace(reader, BodyReader::sample_only());
        reader.finish();
        reader
    }

    /// Converts a decoder's result, returning `Ok(false)` instead of an error if the body limit was
    /// reached.
    fn unless_cut(&mut self, done: io::Result<()>) -> Result<bool, Broken> {
        match done {
            _ if self.stage.outlet().reader().is_truncated() => Ok(false),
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
        // Leave the body undecoded if the decoder can't be allocated.
        Err(_) => Stage::Plain(outlet),
    }
}
