//! The interactive demo, with a menu for breaking, slowing down and repairing the target.

use super::context::DemoContext;
use super::screen::{print_heading, print_line, print_prompt};
use super::services::REGIONS;
use super::target::TargetMode;
use super::timeline;
use anyhow::Result;
use tokio::sync::mpsc;

/// Maximum number of input lines to buffer.
const INPUT_BUFFER_LINES: usize = 16;

/// Runs the menu until the user enters `q` or input ends.
pub(super) async fn run(demo: &DemoContext) -> Result<()> {
    print_heading("Your turn");
    print_line(
        "Break the target, and watch the console or press `s` here. If one region fails, an",
    );
    print_line(
        "incident opens and nobody is notified. If most regions fail, two channels are notified,",
    );
    print_line(
        "and the team lead a minute later. A slow region reaches the team's chat in half a minute.",
    );
    tokio::select! {
        () = handle_input(demo) => Ok(()),
        never = timeline::follow(demo) => match never {},
    }
}

async fn handle_input(demo: &DemoContext) {
    let [broken_region, _, slow_region] = REGIONS;
    let mut input = spawn_stdin_reader();
    loop {
        print_line("");
        print_line(&format!(
            "  1 break for {broken_region}   2 break for all   3 repair   4 slow for {slow_region}   s status   q quit"
        ));
        print_prompt("> ");
        let Some(line) = input.recv().await else { return };
        match line.trim() {
            "1" => set_target_mode(demo, TargetMode::BrokenFor(broken_region.to_owned())),
            "2" => set_target_mode(demo, TargetMode::BrokenForAll),
            "3" => set_target_mode(demo, TargetMode::Healthy),
            "4" => set_target_mode(demo, TargetMode::SlowFor(slow_region.to_owned())),
            "q" => return,
            "" | "s" => {
                if let Err(error) = demo.print_status().await {
                    print_line(&format!("   {error}"));
                }
            }
            other => print_line(&format!("   `{other}` is not on the menu")),
        }
    }
}

fn set_target_mode(demo: &DemoContext, mode: TargetMode) {
    print_line(&format!("   the target is {mode}"));
    demo.target.set_mode(mode);
}

/// Reads lines from standard input on a dedicated thread, because a runtime thread blocked on input
/// would prevent the process from exiting.
fn spawn_stdin_reader() -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel(INPUT_BUFFER_LINES);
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
