//! The NTP probe (`kind: ntp`), which measures a time server's offset from the agent's clock.
//!
//! It sends a single SNTP query (RFC 4330), with no retransmission. The query's transmit timestamp
//! is a random nonce that a valid response must echo, so only an on-path attacker could forge a
//! response.

use super::datagram::{DatagramSocket, refusal};
use super::deadline::{Deadline, Phase, timed};
use super::dial::{add, since};
use super::endpoint::Target;
use super::failure::Failure;
use super::order::in_order;
use super::race::{Lost, Race};
use super::route::Route;
use super::{CheckId, Ended, Probe, ProbeContext, limits};
use crate::clock;
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::FactValue::{Number, Text};
use hyperverge_protocol::probes::ntp::{self, NtpLimits, NtpOptions};
use rand::RngExt;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

/// Size of an NTP message without extensions.
const MESSAGE_BYTES: usize = 48;
/// The first byte of a query: version 4, mode 3 (client).
const QUESTION: u8 = 0x23;
const SERVER_MODE: u8 = 4;
/// The leap indicator of a clock that is not synchronised.
const ALARM: u8 = 3;
/// Seconds between the NTP epoch (1900) and the Unix epoch (1970).
const UNIX_EPOCH_S: u64 = 2_208_988_800;

/// A probe that queries an NTP server.
#[derive(Debug)]
pub struct NtpProbe {
    target: Target,
    route: Route,
    options: NtpOptions,
    judge: Evaluator,
    timeout: Span,
}

impl Probe for NtpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let judge = Evaluator::new(spec)
            .map_err(|rule| Failure::unsupported(Reason::UnsupportedSpec, rule.to_string()))?;
        Ok(Self {
            target: Target::new(&spec.target, Some(ntp::PORT), &context.0.egress)?,
            route: Route::new(&spec.network),
            options: spec.ntp.clone(),
            judge,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        timed!(self.timeout, |deadline, seen| match self
            .ask(context, &mut deadline, &mut seen)
            .await
        {
            Ok(reading) => self.conclude(context, &reading, &mut seen),
            Err(failure) => Err(failure),
        })
    }
}

impl NtpProbe {
    /// Queries the target's addresses until one responds.
    async fn ask(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Reading, Failure> {
        let to = (&self.target.destination, self.target.port);
        let addresses = self.route.addresses_for(context, to, deadline, seen).await?;
        let order = in_order(&addresses).take(limits::CONNECT_ADDRESSES);
        let order = order.map(|address| SocketAddr::new(address, self.target.port));

        let strays = AtomicU32::new(0);
        let began = clock::monotonic();
        let mut race = Race::default();
        let racing = race.run(order, |server| ask_one(server, &strays));
        let answered = deadline.within(Phase::Processing, racing).await;
        let lost = match answered {
            Ok(Ok(answer)) => {
                add(&mut seen.phases.processing, answer.took);
                seen.address = Some(answer.by);
                seen.body_bytes = answer.bytes as u64;
                answer.reply.check(answer.by)?;
                return Ok(answer.reply.read(answer.sent, answer.received));
            }
            Ok(Err(lost)) => lost,
            Err(struck) => race.end(struck),
        };

        add(&mut seen.phases.processing, since(began));
        seen.address = lost.address;
        let strays = strays.into_inner();
        let silent = lost.failure.reason == Reason::TimeoutProcessing && strays > 0;
        match lost.address {
            Some(server) if silent => Err(no_answer_among(strays, server)),
            _ => Err(lost.failure),
        }
    }

    /// Records the measurement and compares it with the monitor's thresholds.
    fn conclude(
        &self,
        context: &ProbeContext,
        reading: &Reading,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let facts = &mut seen.details_mut().facts;
        facts.add(&ntp::OFFSET, Number(reading.offset_us));
        facts.add(&ntp::ROUND_TRIP, Number(reading.round_trip_us));
        facts.add(&ntp::STRATUM, Number(reading.stratum.into()));
        facts.add(&ntp::REFERENCE, Text(reading.reference.clone()));

        let exceeded = |limits: &NtpLimits| limits.violation(reading.offset_us, reading.stratum);
        if let Some((reason, message)) = exceeded(&self.options.expect) {
            return Err(Failure::target(reason, message));
        }
        self.judge.evaluate(seen, &ResponseData::default(), context.0.time.unix_ms())?;
        match exceeded(&self.options.warn) {
            Some((reason, message)) => Err(Failure::degraded(reason, message)),
            None => Ok(()),
        }
    }
}

/// A server's reply together with its local timings.
struct Answered {
    by: SocketAddr,
    reply: Reply,
    bytes: usize,
    took: Duration,
    /// Local time at which the query was sent, as an NTP timestamp.
    sent: u64,
    received: u64,
}

/// Queries one server, incrementing `stray_count` for each unrelated datagram.
async fn ask_one(server: SocketAddr, strays: &AtomicU32) -> Result<Answered, Lost> {
    let mut socket = DatagramSocket::connected(server).await.map_err(Lost::Next)?;
    let number: u64 = clock::rng().random();
    let (began, wall) = clock::both();
    let refused = |error: std::io::Error| Lost::Next(refusal(server, &error));
    socket.socket().send(&question(number)).await.map_err(refused)?;

    // Read only the fixed-size message, ignoring any extensions and signatures.
    let mut buffer = [0; MESSAGE_BYTES];
    loop {
        let arrival = socket.receive(&mut buffer).await.map_err(refused)?;
        let reply = (arrival.bytes == MESSAGE_BYTES).then_some(Reply(buffer));
        if let Some(reply) = reply.filter(|reply| reply.answers(number)) {
            let took = arrival.at.max(began).saturating_duration_since(began);
            let (sent, received) = (timestamp(wall), timestamp(wall + took));
            return Ok(Answered { by: server, reply, bytes: arrival.bytes, took, sent, received });
        }

        let strays = strays.fetch_add(1, Relaxed) + 1;
        if strays > limits::STRAYS {
            return Err(Lost::Final(no_answer_among(strays, server)));
        }
    }
}

fn no_answer_among(strays: u32, server: SocketAddr) -> Failure {
    let message =
        format!("{server} sent {strays} datagram(s), none of which is an answer to the question");
    Failure::target(Reason::Of(&ntp::MALFORMED), message)
}

/// Encodes a query with `nonce` as its transmit timestamp. Servers don't need the other fields.
fn question(number: u64) -> [u8; MESSAGE_BYTES] {
    let mut message = [0; MESSAGE_BYTES];
    message[0] = QUESTION;
    message[40..].copy_from_slice(&number.to_be_bytes());
    message
}

/// Converts a Unix time to an NTP timestamp, which has 32 bits each for seconds and the fraction.
/// NTP timestamps wrap every 136 years, next in 2036.
fn timestamp(since_epoch: Duration) -> u64 {
    let fraction = (u64::from(since_epoch.subsec_nanos()) << 32) / 1_000_000_000;
    (since_epoch.as_secs().wrapping_add(UNIX_EPOCH_S) << 32) | fraction
}

/// A measurement of a server's clock.
#[derive(Debug, PartialEq, Eq)]
struct Reading {
    offset_us: i64,
    round_trip_us: i64,
    stratum: u8,
    reference: String,
}

/// An NTP message received from a server.
#[derive(Debug)]
struct Reply([u8; MESSAGE_BYTES]);

impl Reply {
    fn time(&self, from: usize) -> u64 {
        self.0[from..from + 8].iter().fold(0, |time, byte| (time << 8) | u64::from(*byte))
    }

    fn answers(&self, number: u64) -> bool {
        self.0[0] & 7 == SERVER_MODE && self.time(24) == number
    }

    fn stratum(&self) -> u8 {
        self.0[1]
    }

    /// Returns the four-character ID of the reference clock or, at stratum 0, the kiss-o'-death
    /// code.
    fn code(&self) -> Option<String> {
        let letters = self.0[12..16].iter().take_while(|byte| **byte != 0);
        let code: String = letters.map(|byte| char::from(*byte)).collect();
        (!code.is_empty() && code.chars().all(|c| c.is_ascii_graphic())).then_some(code)
    }

    /// Returns an error unless the reply contains a valid, synchronised time.
    fn check(&self, server: SocketAddr) -> Result<(), Failure> {
        let failure = |reason, message| Err(Failure::target(Reason::Of(reason), message));
        match (self.stratum(), self.code()) {
            (0, Some(code)) => {
                let message = format!("{server} refuses to tell the time (kiss-o'-death {code})");
                return failure(&ntp::REFUSED, message);
            }
            (1..=ntp::STRATUM_MAX, _) if self.0[0] >> 6 != ALARM => {}
            _ => {
                let message = format!("{server} says that its clock is not synchronised");
                return failure(&ntp::UNSYNCHRONISED, message);
            }
        }

        if self.time(32) == 0 || self.time(40) == 0 {
            return failure(&ntp::MALFORMED, format!("{server} answered without a time"));
        }
        Ok(())
    }

    /// Computes the clock offset and round-trip time, given the local send and receive timestamps.
    fn read(&self, sent: u64, received: u64) -> Reading {
        // Wrapping subtraction gives the correct difference across an NTP era rollover.
        let difference = |later: u64, earlier: u64| i128::from(later.wrapping_sub(earlier) as i64);
        let there = difference(self.time(32), sent);
        let back = difference(self.time(40), received);
        let micros = |time: i128| i64::try_from((time * 1_000_000) >> 32).unwrap_or(i64::MAX);
        let reference = match (self.stratum(), self.code()) {
            (1, Some(code)) => code,
            _ => Ipv4Addr::new(self.0[12], self.0[13], self.0[14], self.0[15]).to_string(),
        };

        Reading {
            offset_us: micros((there + back) / 2),
            round_trip_us: micros((there - back).max(0)),
            stratum: self.stratum(),
            reference,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a reply with the given server receive and transmit timestamps.
    fn reply(received: u64, sent: u64) -> Reply {
        let mut message = [0; MESSAGE_BYTES];
        message[1] = 2;
        message[12..16].copy_from_slice(&[192, 0, 2, 1]);
        message[32..40].copy_from_slice(&received.to_be_bytes());
        message[40..].copy_from_slice(&sent.to_be_bytes());
        Reply(message)
    }

    /// The server's clock is 5 s ahead, it takes 1 s to respond, and the one-way delay is 0.25 s.
    #[test]
    fn offset_and_round_trip_are_told_apart_also_when_the_era_ends() {
        let second = 1_u64 << 32;
        for began in [0, timestamp(Duration::from_secs(1_700_000_000)), u64::MAX - 2 * second] {
            let after = |quarters: u64| began.wrapping_add(quarters * (second / 4));
            let reading = reply(after(21), after(25)).read(began, after(6));
            let expected = Reading {
                offset_us: 5_000_000,
                round_trip_us: 500_000,
                stratum: 2,
                reference: "192.0.2.1".to_owned(),
            };
            assert_eq!(reading, expected, "{began}");
        }
    }

    #[test]
    fn unix_time_becomes_ntp_time() {
        assert_eq!(timestamp(Duration::ZERO), 2_208_988_800 << 32);
        // Half a second after the 2036 era rollover.
        assert_eq!(timestamp(Duration::from_millis(2_085_978_496_500)), 1 << 31);
    }
}
