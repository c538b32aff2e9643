//! Tests that realistic files from other monitoring tools import into resources that the control
//! plane accepts.

use crate::shell::Shell;
use anyhow::{Context, Result, ensure};
use std::path::{Path, PathBuf};

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/import");
/// Each import format with its input files, the expected number of monitors and the expected
/// omissions.
const PROGRAMS: [(&str, &[&str], usize, &[&str]); 6] = [
    ("openapi", &["openapi.yaml"], 2, &["POST /drinks", "--value id="]),
    ("curl", &["curl.txt"], 1, &["`if-none-match`"]),
    ("gatus", &["gatus.yaml"], 10, &["the last record"]),
    (
        "openstatus",
        &["openstatus.yaml"],
        2,
        &["textBody not_empty", "its regions", "`description`"],
    ),
    (
        "blackbox",
        &["blackbox.yml", "prometheus.yml"],
        5,
        &["`Host`", "parts of what it received", "`more.yml`", "NOERROR without a record"],
    ),
    ("uptime-kuma", &["uptime-kuma.json"], 6, &["a notification", "a group", "`docker`"]),
];

/// Encodes `text` as plain UTF-8, and as UTF-8, UTF-16LE and UTF-16BE with a BOM and CRLF line
/// endings.
fn forms(text: &str) -> [Vec<u8>; 4] {
    let windows = text.replace('\n', "\r\n");
    let wide = |to: fn(u16) -> [u8; 2]| windows.encode_utf16().flat_map(to).collect::<Vec<u8>>();
    [
        text.as_bytes().to_vec(),
        [b"\xef\xbb\xbf", windows.as_bytes()].concat(),
        [vec![0xff, 0xfe], wide(u16::to_le_bytes)].concat(),
        [vec![0xfe, 0xff], wide(u16::to_be_bytes)].concat(),
    ]
}

/// Imports every case in every encoding, and checks that the control plane would accept the result.
pub(crate) async fn all(shell: &Shell, folder: &Path) -> Result<()> {
    for (program, names, monitors, left_out) in PROGRAMS {
        let texts: Vec<String> = names
            .iter()
            .map(|name| std::fs::read_to_string(Path::new(FILES).join(name)))
            .collect::<Result<_, _>>()?;
        let mut first = None;
        for form in 0..4 {
            let mut files: Vec<PathBuf> = Vec::new();
            for (name, text) in names.iter().zip(&texts) {
                let file = folder.join(format!("{form}-{name}"));
                std::fs::write(&file, &forms(text)[form])?;
                files.push(file);
            }

            let mut words = vec!["import", program];
            words.extend(files.iter().filter_map(|file| file.to_str()));
            let ran = shell.run(&words).await?;
            ensure!(ran.code == Some(0), "{words:?}: {ran:?}");
            let told: Vec<&str> =
                ran.err.lines().filter(|line| line.starts_with("not imported")).collect();
            ensure!(told.len() == left_out.len(), "{program}: {told:#?}");
            ensure!(
                told.iter().zip(left_out).all(|(line, what)| line.contains(what)),
                "{program}: {told:#?}"
            );
            let same = first.get_or_insert_with(|| ran.out.clone());
            ensure!(*same == ran.out, "{program} in form {form}: {}\n{same}", ran.out);
        }

        let file = folder.join(format!("{program}.yaml"));
        std::fs::write(&file, first.context("an import")?)?;
        let path = file.to_str().context("a path of text")?;
        let ran = shell.run(&["diff", "-f", path, "--source", program, "--take-over"]).await?;
        // Count updated monitors as well as new ones, because one of the names already exists.
        let taken = ran.out.lines().filter(|line| line.contains(" Monitor ")).count();
        ensure!(ran.code == Some(7) && taken == monitors, "{program}: {ran:?}");
    }
    Ok(())
}
