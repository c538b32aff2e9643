//! The interactive demo, with a menu for breaking, slowing down and repairing the target.

use super::scene::Scene;
use super::screen::{ask, heading, say};
use super::services::REGIONS;
use super::target::Switch;
use super::timeline;
use anyhow::Result;
use tokio::sync::mpsc;

/// Maximum number of input lines to buffer.
const TYPED_AHEAD: usize = 16;

/// Runs the menu until the user enters `q` or input ends.
pub(super) async fn play(scene: &Scene) -> Result<()> {
    heading("Your turn");
    say("Break the target, and watch the console or press `s` here. If one region fails, an");
    say("incident opens and nobody is notified. If most regions fail, two channels are notified,");
    say(
        "and the team lead a minute later. A slow region reaches the team's chat in half a minute.",
    );
    tokio::select! {
        () = read_keys(scene) => Ok(()),
        never = timeline::follow(scene) => match never {},
    }
}

async fn read_keys(scene: &Scene) {
    let [broken, _, slow] = REGIONS;
    let mut typed = typed_lines();
    loop {
        say("");
        say(&format!(
            "  1 break for {broken}   2 break for all   3 repair   4 slow for {slow}   s status   q quit"
        ));
        ask("> ");
        let Some(line) = typed.recv().await else { return };
        match line.trim() {
            "1" => throw(scene, Switch::BrokenFor(broken.to_owned())),
            "2" => throw(scene, Switch::BrokenForAll),
            "3" => throw(scene, Switch::Good),
            "4" => throw(scene, Switch::SlowFor(slow.to_owned())),
            "q" => return,
            "" | "s" => {
                if let Err(error) = scene.show().await {
                    say(&format!("   {error}"));
                }
            }
            other => say(&format!("   `{other}` is not on the menu")),
        }
    }
}

fn throw(scene: &Scene, position: Switch) {
    say(&format!("   the target is {position}"));
    scene.target.set(position);
}

/// Reads lines from standard input on a dedicated thread, because a runtime thread blocked on input
/// would prevent the process from exiting.
fn typed_lines() -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel(TYPED_AHEAD);
    std::thread::spawn(move || {
        for line in std::io::stdin().lines() {
            let Ok(line) = line else { return };
            if sender.blocking_send(line).is_err() {
                return;
            }
        }
    });
    receiver
}
