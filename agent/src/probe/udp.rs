//! The UDP probe (`kind: udp`), which sends one datagram and waits for a response without
//! retransmitting.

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
use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Reason};
use hyperverge_protocol::probes::udp;
use memchr::memmem;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// A probe that sends a UDP datagram and checks the response.
#[derive(Debug)]
pub struct UdpProbe {
    target: Target,
    route: Route,
    question: Vec<u8>,
    /// Bytes that the response must contain. If empty, any response is accepted.
    wanted: Vec<u8>,
    judge: Evaluator,
    timeout: Span,
}

/// The sender, length and round-trip time of a matching response.
type Answered = (SocketAddr, usize, Duration);

impl Probe for UdpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let judge = Evaluator::new(spec)
            .map_err(|rule| Failure::unsupported(Reason::UnsupportedSpec, rule.to_string()))?;
        let bytes = |text: &Option<String>, digits: &Option<String>| {
            let digits = digits.as_ref().and_then(|digits| hex::decode(digits).ok());
            digits.or(text.as_ref().map(|text| text.as_bytes().to_vec())).unwrap_or_default()
        };
        Ok(Self {
            target: Target::new(&spec.target, None, &context.0.egress)?,
            route: Route::new(&spec.network),
            question: bytes(&spec.udp.send, &spec.udp.send_hex),
            wanted: bytes(&spec.udp.expect, &spec.udp.expect_hex),
            judge,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        timed!(self.timeout, |deadline, seen| match self
            .ask(context, &mut deadline, &mut seen)
            .await
        {
            Ok(()) => self
                .judge
                .evaluate(&seen, &ResponseData::default(), context.0.time.unix_ms())
                .map_err(Failure::from),
            Err(failure) => Err(failure),
        })
    }
}

impl UdpProbe {
    /// Queries the target's addresses until one sends the expected response.
    async fn ask(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let to = (&self.target.destination, self.target.port);
        let addresses = self.route.addresses_for(context, to, deadline, seen).await?;
        let order = in_order(&addresses).take(limits::CONNECT_ADDRESSES);
        let order = order.map(|address| SocketAddr::new(address, self.target.port));

        let other = Mutex::new(None);
        let began = clock::monotonic();
        let mut race = Race::default();
        let racing = race.run(order, |server| self.ask_one(server, &other));
        let lost = match deadline.within(Phase::Processing, racing).await {
            Ok(Ok((by, bytes, took))) => {
                add(&mut seen.phases.processing, took);
                seen.address = Some(by);
                seen.body_bytes = bytes as u64;
                return Ok(());
            }
            Ok(Err(lost)) => lost,
            Err(struck) => race.end(struck),
        };

        add(&mut seen.phases.processing, since(began));
        seen.address = lost.address;
        match other.into_inner().unwrap_or_else(PoisonError::into_inner) {
            Some(sample) if lost.failure.reason == Reason::TimeoutProcessing => {
                seen.sample = sample;
                let message = format!("{} answered something else", self.target.shown);
                Err(Failure::target(Reason::Of(&udp::UNEXPECTED_RESPONSE), message))
            }
            _ => Err(lost.failure),
        }
    }

    /// Queries one server and waits for the expected response. The start of any other response is
    /// stored in `mismatch_sample`.
    async fn ask_one(
        &self,
        server: SocketAddr,
        other: &Mutex<Option<Vec<u8>>>,
    ) -> Result<Answered, Lost> {
        let mut socket = DatagramSocket::connected(server).await.map_err(Lost::Next)?;
        let began = clock::monotonic();
        let refused = |error: std::io::Error| Lost::Next(refusal(server, &error));
        socket.socket().send(&self.question).await.map_err(refused)?;

        let mut buffer = vec![0; limits::UDP_ANSWER_BYTES];
        for _ in 0..limits::STRAYS {
            let arrival = socket.receive(&mut buffer).await.map_err(refused)?;
            let answer = &buffer[..arrival.bytes];
            if self.wanted.is_empty() || memmem::find(answer, &self.wanted).is_some() {
                let took = arrival.at.max(began).saturating_duration_since(began);
                return Ok((server, arrival.bytes, took));
            }
            let sample = answer[..answer.len().min(MAX_SAMPLE_BYTES)].to_vec();
            *other.lock().unwrap_or_else(PoisonError::into_inner) = Some(sample);
        }

        let message = format!("{server} sent {} answers, none as expected", limits::STRAYS);
        Err(Lost::Final(Failure::target(Reason::Of(&udp::UNEXPECTED_RESPONSE), message)))
    }
}
