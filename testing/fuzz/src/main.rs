//! Runs the target named by `FUZZ_TARGET` under libFuzzer. If the variable is unset, writes each
//! target's seeds to a directory named after the target.

#![no_main]

use hyperverge_fuzz::{Target, targets};

thread_local! {
    static TARGET: Target = target_from_env();
}

libfuzzer_sys::fuzz_target!(init: TARGET.with(|_| ()), |input: &[u8]| {
    TARGET.with(|target| (target.run)(input));
});

fn target_from_env() -> Target {
    if let Ok(name) = std::env::var("FUZZ_TARGET") {
        return targets().into_iter().find(|target| target.name == name).expect("a known target");
    }
    for target in targets() {
        std::fs::create_dir_all(target.name).expect("a folder");
        for (number, seed) in target.seeds.iter().enumerate() {
            std::fs::write(format!("{}/seed-{number}", target.name), seed).expect("a file");
        }
    }
    std::process::exit(0)
}
