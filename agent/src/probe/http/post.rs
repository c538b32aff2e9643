//! A minimal HTTP/2 POST client for use by other probes.

use super::exchange::{Exchange, version_str};
use super::stream::Stream;
use super::target::Target;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::dial::add_duration;
use crate::probe::failure::Failure;
use crate::probe::wire::TimedTcpStream;
use ::http::header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE, USER_AGENT};
use ::http::{HeaderValue, Method, Request, StatusCode};
use bytes::Bytes;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{HttpFacts, Observation, Reason};
use tokio_rustls::client::TlsStream;
use url::Url;

/// A URL that POST requests can be sent to.
#[derive(Debug)]
pub(in crate::probe) struct PostEndpoint(Target);

/// The parameters of a POST request.
#[derive(Debug)]
pub(in crate::probe) struct PostRequest {
    /// Media type of both the request body and the expected response.
    pub(in crate::probe) media_type: &'static str,
    pub(in crate::probe) body: Vec<u8>,
    /// Reading stops once the response body exceeds this many bytes.
    pub(in crate::probe) limit: usize,
}

/// The response to a POST request.
#[derive(Debug)]
pub(in crate::probe) struct PostResponse {
    pub(in crate::probe) status: StatusCode,
    pub(in crate::probe) media_type: Option<HeaderValue>,
    /// The response body, which may exceed [`PostRequest::limit`] by at most one chunk.
    pub(in crate::probe) body: Vec<u8>,
}

impl PostEndpoint {
    /// Creates an endpoint for `url`, which must have been validated by `parse_url`.
    pub(in crate::probe) fn new(url: Url, egress: &EgressPolicy) -> Result<Self, Failure> {
        let invalid_url_failure =
            |message: &str| Failure::unsupported(Reason::UnsupportedSpec, message);
        Target::new(url, egress).map(Self).map_err(|error| error.into_failure(invalid_url_failure))
    }

    /// Sends the request over `stream`, which must have negotiated HTTP/2.
    pub(in crate::probe) async fn post(
        &self,
        context: &ProbeContext,
        stream: TlsStream<TimedTcpStream>,
        post: PostRequest,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<PostResponse, Failure> {
        let PostRequest { media_type, body, limit } = post;
        let media_type = HeaderValue::from_static(media_type);
        let mut request = Request::new(Bytes::new());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = self.0.uri.clone();
        let headers = request.headers_mut();
        headers.insert(USER_AGENT, context.0.user_agent.clone());
        headers.insert(ACCEPT, media_type.clone());
        headers.insert(CONTENT_TYPE, media_type);
        headers.insert(CONTENT_LENGTH, HeaderValue::from(body.len()));
        *request.body_mut() = body.into();

        let mut exchange = Exchange::http2(Stream::Tls(Box::new(stream)), &self.0);
        let result = exchange.send(request, deadline).await;
        add_duration(&mut observation.phases.processing, exchange.processing_time());
        let head = result?;
        observation.status = Some(head.status.as_u16());
        observation.details_mut().http =
            Some(HttpFacts { version: version_str(&head).to_owned(), ..HttpFacts::default() });

        let mut response_body = Vec::new();
        let read_result = loop {
            match exchange.next_chunk(deadline).await {
                Ok(Some(chunk)) => response_body.extend_from_slice(&chunk),
                Ok(None) => break Ok(()),
                Err(failure) => break Err(failure),
            }
            if response_body.len() > limit {
                break Ok(());
            }
        };
        add_duration(&mut observation.phases.transfer, exchange.transfer_time(read_result.is_ok()));
        read_result?;

        Ok(PostResponse {
            status: head.status,
            media_type: head.headers.get(CONTENT_TYPE).cloned(),
            body: response_body,
        })
    }
}
