//! Tests proxies, authentication and provider-specific request formats.

use crate::support::stage::{QUICK, Stage, deliver, opened, resolved};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Secret;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, Notice};
use hyperverge_test_servers::receiver::{Answer, Receiver};
use serde_json::{Value, json};
use std::collections::BTreeMap;

async fn channel(stage: &Stage, kind: ChannelKind, config: Value) -> ChannelId {
    stage.configured(ChannelConfig::parse(kind, config).unwrap()).await
}

fn form(body: &str) -> BTreeMap<String, String> {
    url::form_urlencoded::parse(body.as_bytes()).into_owned().collect()
}

#[tokio::test]
async fn proxy_gets_every_request_but_those_of_no_proxy() {
    let (proxy, receiver) = (Receiver::start([]).await, Receiver::start([]).await);
    let stage = Stage::new().await;
    let url = format!("http://ann:p%40ss@127.0.0.1:{}", proxy.port);
    stage.configure(|settings| settings.egress.proxy = Secret::new(url));
    let _running = stage.run(QUICK);
    let (hook, _) = stage.webhook(&receiver.url()).await;
    deliver(&stage, hook, &opened(clock::new_id())).await;
    let [request] = proxy.received().try_into().unwrap();
    assert_eq!(request.line, format!("POST {} HTTP/1.1", receiver.url()));
    assert_eq!(request.header("proxy-authorization"), "Basic YW5uOnBAc3M=");

    stage.configure(|settings| settings.egress.no_proxy = vec!["127.0.0.0/8".into()]);
    deliver(&stage, hook, &opened(clock::new_id())).await;
    let [direct] = receiver.received().try_into().unwrap();
    assert_eq!((direct.header("proxy-authorization"), proxy.received().len()), ("", 1));
}

#[tokio::test]
async fn refused_tunnel_names_the_proxy_and_forbidden_addresses_stay_forbidden() {
    let proxy = Receiver::start([Answer::status(407)]).await;
    let stage = Stage::new().await;
    let url = format!("http://127.0.0.1:{}", proxy.port);
    stage.configure(|settings| {
        (settings.egress.proxy, settings.egress.allow) =
            (Secret::new(url), vec!["127.0.0.2".into()]);
    });
    let _running = stage.run(QUICK);
    for (host, error) in
        [("127.0.0.2", "the proxy answered 407"), ("127.0.0.3", "not a public address")]
    {
        let (hook, _) = stage.webhook(&format!("https://{host}:8443/hook")).await;
        let id = stage.tell_one(hook, &opened(clock::new_id())).await;
        let why = stage.until(id, |it| it.last_error.is_some()).await.last_error.unwrap();
        assert!(why.contains(error), "{why}");
    }
    assert_eq!(proxy.count(|it| it.line != "CONNECT 127.0.0.2:8443 HTTP/1.1"), 0);
}

#[tokio::test]
async fn twilio_calls_for_an_outage_and_writes_for_its_end() {
    let (twilio, stage) = (Receiver::start([]).await, Stage::new().await);
    let config = json!({ "account_sid": "AC1", "token": "t", "from": "+1 (555) 010-0000",
        "to": "0049 151 1234567", "call": true, "url": format!("http://127.0.0.1:{}", twilio.port) });
    let (phone, incident) = (channel(&stage, ChannelKind::Twilio, config).await, clock::new_id());
    let _running = stage.run(QUICK);
    deliver(&stage, phone, &Notice { summary: "a <Dial>1</Dial> & b".into(), ..opened(incident) })
        .await;
    deliver(&stage, phone, &resolved(incident)).await;

    let [call, sms] = twilio.received().try_into().unwrap();
    assert_eq!(call.line, "POST /2010-04-01/Accounts/AC1/Calls.json HTTP/1.1");
    assert_eq!(call.header("authorization"), "Basic QUMxOnQ=");
    assert_eq!(call.header("content-type"), "application/x-www-form-urlencoded");
    let fields = form(&call.body);
    assert_eq!((&*fields["From"], &*fields["To"]), ("+15550100000", "+491511234567"));
    assert!(fields["Twiml"].contains("a &lt;Dial&gt;1&lt;/Dial&gt; &amp; b"), "{fields:?}");
    assert_eq!(sms.line, "POST /2010-04-01/Accounts/AC1/Messages.json HTTP/1.1");
    assert!(form(&sms.body)["Body"].starts_with("[RESOLVED] checkout-api"), "{}", sms.body);
}

#[tokio::test]
async fn discord_forum_gets_one_post_for_an_incident() {
    let (discord, stage) =
        (Receiver::start([Answer::Text(200, r#"{"id":"77"}"#)]).await, Stage::new().await);
    let url = format!("http://127.0.0.1:{}/api/webhooks/1/a", discord.port);
    let forum = channel(&stage, ChannelKind::Discord, json!({ "url": url, "forum": true })).await;
    let (_running, incident) = (stage.run(QUICK), clock::new_id());
    deliver(&stage, forum, &opened(incident)).await;
    deliver(&stage, forum, &resolved(incident)).await;

    let [post, end, edit] = discord.received().try_into().unwrap();
    assert_eq!(post.json()["thread_name"], "checkout-api: connection refused, 3 of 3 regions");
    assert_eq!(end.line, "POST /api/webhooks/1/a?wait=true&thread_id=77 HTTP/1.1");
    assert!(end.json()["thread_name"].is_null());
    assert_eq!(edit.line, "PATCH /api/webhooks/1/a/messages/77?thread_id=77 HTTP/1.1");
}

#[tokio::test]
async fn alertmanager_takes_a_password() {
    let (manager, stage) = (Receiver::start([]).await, Stage::new().await);
    let config = json!({ "url": format!("http://127.0.0.1:{}", manager.port), "username": "ann", "password": "a b" });
    let alerts = channel(&stage, ChannelKind::Alertmanager, config).await;
    let _running = stage.run(QUICK);
    deliver(&stage, alerts, &opened(clock::new_id())).await;
    assert_eq!(manager.received()[0].header("authorization"), "Basic YW5uOmEgYg==");
}
