//! Tests that batches are submitted and acknowledged in order.

use crate::link::site::{TestGateway, with_timeout};
use hyperverge_control_gateway::link::SubmitFn;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{
    BatchAcknowledged, Envelope, Heartbeat, Lane, Refusal, RefusalCode, ResultBatch, agent_frame,
    control_frame::Body,
};
use prost::Message;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};

/// Returns a mock ingest that verifies signatures, then waits for a permit from `gate` before
/// acknowledging each batch.
fn gated_ingest(gate: Arc<Semaphore>, submitted_tx: mpsc::UnboundedSender<u64>) -> SubmitFn {
    Arc::new(move |source, envelope| {
        let gate = gate.clone();
        let submitted_tx = submitted_tx.clone();
        Box::pin(async move {
            let payload = envelope::open(Purpose::ResultBatch, &envelope, &source.public_key);
            let Ok(payload) = payload else {
                return Body::Refusal(Refusal {
                    code: RefusalCode::BadSignature.into(),
                    message: "signature does not match the payload".into(),
                    ..Refusal::default()
                });
            };

            let batch = ResultBatch::decode(payload.clone()).unwrap();
            submitted_tx.send(batch.number).unwrap();
            gate.acquire().await.unwrap().forget();
            Body::Acknowledged(BatchAcknowledged {
                lane: batch.lane,
                number: batch.number,
                ..BatchAcknowledged::default()
            })
        })
    })
}

#[tokio::test]
async fn acks_are_ordered_and_do_not_block_heartbeats() {
    let (sender, mut submitted_rx) = mpsc::unbounded_channel();
    let gate = Arc::new(Semaphore::new(0));
    let gateway = TestGateway::with_submit(gated_ingest(gate.clone(), sender)).await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let (mut link, _) = agent.start_session().await;

    for number in 1..=12 {
        let batch = agent.signed_batch(Lane::Live, number);
        link.send(agent_frame::Body::ResultBatch(batch)).await;
        assert_eq!(with_timeout("the batch", submitted_rx.recv()).await, Some(number));
    }

    link.send(agent_frame::Body::Heartbeat(Heartbeat::default())).await;
    assert!(matches!(link.receive().await, Some(Body::Heartbeat(_))));

    gate.add_permits(12);
    for number in 1..=12 {
        let Some(Body::Acknowledged(ack)) = link.receive().await else { panic!() };
        assert_eq!((ack.lane(), ack.number), (Lane::Live, number));
    }
}

#[tokio::test]
async fn backpressure_slows_agent_without_losing_batches() {
    let (sender, mut submitted_rx) = mpsc::unbounded_channel();
    let gate = Arc::new(Semaphore::new(0));
    let gateway = TestGateway::with_submit(gated_ingest(gate.clone(), sender)).await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let (mut link, _) = agent.start_session().await;

    for number in 1..=40 {
        link.send(agent_frame::Body::ResultBatch(agent.signed_batch(Lane::Live, number))).await;
    }
    assert_eq!(with_timeout("the first batch", submitted_rx.recv()).await, Some(1));
    gate.add_permits(1);
    assert!(matches!(link.receive().await, Some(Body::Acknowledged(ack)) if ack.number == 1));
    assert!(submitted_rx.len() < 39, "everything was taken although nothing was committed");

    gate.add_permits(39);
    for number in 2..=40 {
        assert!(
            matches!(link.receive().await, Some(Body::Acknowledged(ack)) if ack.number == number)
        );
    }
}

#[tokio::test]
async fn rejected_batch_does_not_close_session() {
    let (sender, _submitted) = mpsc::unbounded_channel();
    let gateway = TestGateway::with_submit(gated_ingest(Arc::new(Semaphore::new(9)), sender)).await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let (mut link, _) = agent.start_session().await;

    let valid_envelope = agent.signed_batch(Lane::Live, 1);
    let mut payload = valid_envelope.payload.to_vec();
    payload[0] ^= 1;
    let tampered_envelope = Envelope { payload: payload.into(), ..valid_envelope.clone() };
    link.send(agent_frame::Body::ResultBatch(tampered_envelope)).await;
    let Some(Body::Refusal(rejection)) = link.receive().await else { panic!() };
    assert_eq!(rejection.code(), RefusalCode::BadSignature);

    link.send(agent_frame::Body::ResultBatch(valid_envelope)).await;
    assert!(matches!(link.receive().await, Some(Body::Acknowledged(ack)) if ack.number == 1));
}

#[tokio::test]
async fn shutdown_acknowledges_in_flight_batches() {
    let (sender, mut submitted_rx) = mpsc::unbounded_channel();
    let gate = Arc::new(Semaphore::new(0));
    let gateway = TestGateway::with_submit(gated_ingest(gate.clone(), sender)).await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let (mut link, _) = agent.start_session().await;
    link.send(agent_frame::Body::ResultBatch(agent.signed_batch(Lane::Live, 1))).await;
    assert_eq!(with_timeout("the batch", submitted_rx.recv()).await, Some(1));

    gateway.stop.cancel();
    tokio::task::yield_now().await;
    gate.add_permits(1);
    assert!(matches!(link.receive().await, Some(Body::Acknowledged(ack)) if ack.number == 1));
    assert_eq!(link.closed().await.1, "the control plane is shutting down");
    with_timeout("the gateway's end", gateway.task).await.unwrap();
}

#[tokio::test]
async fn fatal_rejection_is_counted_once() {
    let code = RefusalCode::Revoked;
    let submit: SubmitFn = Arc::new(move |_, _| {
        let rejection =
            Refusal { code: code.into(), message: "no".into(), fatal: true, ..Refusal::default() };
        Box::pin(async { Body::Refusal(rejection) })
    });
    let gateway = TestGateway::with_submit(submit).await;
    let agent = gateway.enrolled_agent("eu-west").await;
    let (mut link, _) = agent.start_session().await;

    link.send(agent_frame::Body::ResultBatch(agent.signed_batch(Lane::Live, 1))).await;
    link.expect_rejection(code).await;
    assert_eq!(gateway.shared.metrics.link_refusals_total.with_label_values(&["revoked"]).get(), 1);
}
