//! Composes messages for status page subscribers, as email or as webhook JSON.

use super::ticket::{PendingSubscription, UnsubscribeTicket};
use crate::notify::config::DecryptedChannel;
use crate::notify::http;
use crate::notify::sender::{SendProgress, Senders};
use crate::shared::Shared;
use crate::status::update_for_programs;
use hyperverge_control_core::ids::{DeliveryId, OrganisationId};
use hyperverge_control_core::notification::{
    AttemptResult, ChannelConfig, Content, HttpRequest, Link, Message, OutgoingMessage,
    Subscription, WebhookConfig,
};
use hyperverge_control_core::status_page::{
    Post, StatusPage, SubscriberKind, build_post_email, find_update,
};
use hyperverge_control_store::status_subscribers::QueuedUpdate;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// A message for a single subscriber.
pub(super) struct SubscriberMessage {
    /// The message ID, which stays the same across retries.
    id: DeliveryId,
    kind: SubscriberKind,
    address: String,
    email: Message,
    subscription: Subscription,
    webhook_body: Value,
}

impl SubscriberMessage {
    /// Creates the message for an update to `post`. `post_json` is the post as it appears in the
    /// status page's JSON.
    pub(super) fn for_update(
        shared: &Shared,
        page: &StatusPage,
        post: &Post,
        post_json: Value,
        queued_update: &QueuedUpdate,
    ) -> Self {
        let server = &shared.settings().server;
        let page = &server.effective_page(page);
        let public_url = server.status_base_url();
        let subscriber = &queued_update.subscriber;
        let ticket = UnsubscribeTicket {
            organisation: subscriber.organisation_id,
            subscriber: subscriber.id,
        };
        let url = page.url(public_url);
        let unsubscribe_url = format!("{url}/unsubscribe/{}", ticket.encrypt(&shared.keys));

        let mut email = build_post_email(page, post, queued_update.posted_at, public_url);
        email.actions = vec![Link { label: "Unsubscribe", url: unsubscribe_url.clone() }];
        let id_hash = Sha256::digest(
            [
                subscriber.id.as_bytes(),
                queued_update.post_id.as_bytes(),
                &queued_update.posted_at.as_millis().to_be_bytes()[..],
            ]
            .concat(),
        );
        let update = find_update(post, queued_update.posted_at);

        Self {
            id: DeliveryId::from_slice(&id_hash[..16]).unwrap_or_default(),
            kind: subscriber.kind,
            address: subscriber.address.clone(),
            email,
            webhook_body: json!({
                "type": "status.update",
                "page": { "title": page.title, "url": url },
                "update": update.map(update_for_programs),
                "post": post_json,
                "unsubscribe_url": unsubscribe_url,
            }),
            subscription: Subscription {
                footer: format!(
                    "You received this email because {} is subscribed to updates from {}.",
                    subscriber.address, page.title
                ),
                unsubscribe_url: Some(unsubscribe_url),
                markdown: update.map(|update| update.text.clone()),
                colour: page.appearance.colour.clone(),
            },
        }
    }

    /// Creates the message that asks the recipient to confirm their subscription.
    pub(super) fn confirmation_request(
        shared: &Shared,
        page: &StatusPage,
        kind: SubscriberKind,
        pending_subscription: &PendingSubscription,
    ) -> Self {
        let server = &shared.settings().server;
        let url = server.effective_page(page).url(server.status_base_url());
        let confirm_url = format!("{url}/confirm/{}", pending_subscription.encrypt(&shared.keys));
        let title = &page.title;

        Self {
            id: hyperverge_control_base::clock::new_id(),
            kind,
            address: pending_subscription.address.clone(),
            email: Message {
                headline: format!("Confirm your subscription to {title}"),
                lead: format!("Confirm your email address to get status updates from {title}."),
                notes: vec![
                    "This link expires in 24 hours. If you didn't subscribe, you can \
                     ignore this email."
                        .to_owned(),
                ],
                facts: Vec::new(),
                regions: Vec::new(),
                members: Vec::new(),
                link: String::new(),
                actions: vec![Link { label: "Confirm subscription", url: confirm_url.clone() }],
            },
            webhook_body: json!({
                "type": "status.confirm",
                "page": { "title": title, "url": url },
                "confirm_url": confirm_url,
            }),
            subscription: Subscription {
                footer: format!(
                    "You received this email because {} was entered on the page \"{title}\".",
                    pending_subscription.address
                ),
                unsubscribe_url: None,
                markdown: None,
                colour: page.appearance.colour.clone(),
            },
        }
    }

    pub(super) async fn send(
        self,
        shared: &Shared,
        organisation: OrganisationId,
        senders: &Senders,
    ) -> AttemptResult {
        let progress = SendProgress::default();
        if self.kind == SubscriberKind::Webhook {
            let request = HttpRequest {
                headers: vec![("webhook-id".to_owned(), self.id.to_string())],
                ..HttpRequest::new(self.address.clone(), &self.webhook_body)
            };
            let config = ChannelConfig::Webhook(WebhookConfig { url: self.address });
            let channel = DecryptedChannel { config, signing_keys: None };
            return http::send(senders.connector(), &channel, self.id, request, &progress).await;
        }

        let outgoing = OutgoingMessage {
            id: self.id,
            channel_name: String::new(),
            recipient: self.address,
            content: Content::Test { at: hyperverge_control_base::clock::wall() },
            message: self.email,
            channel_id: None,
            opening_id: None,
            reference: None,
            subscription: Some(self.subscription),
            time_zone: None,
        };
        senders.send_email(shared, organisation, &outgoing, &progress).await
    }
}
