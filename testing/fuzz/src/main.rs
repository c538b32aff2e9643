//! Runs the target that `FUZZ_TARGET` names under libFuzzer. Without it, writes the seeds of each
//! target into a folder of its name.

#![no_main]

use hyperverge_fuzz::{Target, targets};

thread_local! {
    static TARGET: Target = chosen();
}

libfuzzer_sys::fuzz_target!(init: TARGET.with(|_| ()), |input: &[u8]| {
    TARGET.with(|target| (target.run)(input));
});

fn chosen() -> Target {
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
