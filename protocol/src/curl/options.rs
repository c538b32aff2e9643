//! Parses curl's command-line options.

use super::{CurlError, MAX_ARGUMENTS};

/// An option and its value. A positional URL is represented as the `url` option.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Argument<'a> {
    /// The long name without its hyphens, or the letter of an unknown short option.
    pub(super) name: &'a str,
    /// The option's value, or an empty string if it doesn't take one.
    pub(super) value: &'a str,
}

/// Space-separated entries, each consisting of a short option's letter followed by its long name.
const SHORT_OPTIONS: &str = "0http1.0 4ipv4 6ipv6 #progress-bar Auser-agent bcookie ccookie-jar \
    Ccontinue-at ddata Ddump-header ereferer Ecert ffail Fform ggloboff Gget Hheader iinclude \
    Ihead kinsecure Kconfig Llocation mmax-time nnetrc Nno-buffer ooutput Oremote-name \
    pproxytunnel qdisable rrange ssilent Sshow-error Tupload-file uuser Uproxy-user vverbose \
    wwrite-out xproxy Xrequest yspeed-time Yspeed-limit ztime-cond";

/// Options that take a value. Unsupported options are included so that their values aren't mistaken
/// for URLs.
const OPTIONS_WITH_VALUE: &str = "abstract-unix-socket alt-svc aws-sigv4 cacert capath cert cert-type \
    ciphers config connect-timeout connect-to continue-at cookie cookie-jar curves data \
    data-ascii data-binary data-raw data-urlencode dns-servers doh-url dump-header etag-compare \
    etag-save expect100-timeout form form-string header hsts interface json keepalive-time key \
    key-type limit-rate local-port max-filesize max-redirs max-time netrc-file noproxy \
    oauth2-bearer output output-dir pass pinnedpubkey preproxy proto proto-default proto-redir \
    proxy proxy-cacert proxy-cert proxy-header proxy-key proxy-user range referer request \
    request-target resolve retry retry-delay retry-max-time socks4 socks4a socks5 \
    socks5-hostname speed-limit speed-time stderr time-cond tls-max tls13-ciphers trace \
    trace-ascii unix-socket upload-file url url-query user user-agent variable write-out";

/// Options that only affect curl's output, or that match a check's default behaviour.
const IGNORED_OPTIONS: &str = "basic disable dump-header fail fail-with-body http2 include no-buffer \
    no-progress-meter output output-dir progress-bar remote-name show-error show-headers silent \
    stderr tlsv1.2 trace trace-ascii verbose write-out";

fn list_contains(list: &str, name: &str) -> bool {
    list.split(' ').any(|option| option == name)
}

/// Parses `words` into arguments, dropping those in `IGNORED_OPTIONS`.
pub(super) fn parse(words: &[String]) -> Result<Vec<Argument<'_>>, CurlError> {
    let mut arguments = Vec::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        if word == "--" {
            arguments.extend(words.by_ref().map(|value| Argument { name: "url", value }));
        } else if let Some(long_option) = word.strip_prefix("--") {
            arguments.push(match long_option.split_once('=') {
                Some((name, value)) => Argument { name, value },
                None => parse_option(long_option, &mut words)?,
            });
        } else if let Some(letters) = word.strip_prefix('-') {
            parse_short_options(letters, &mut words, &mut arguments)?;
        } else {
            arguments.push(Argument { name: "url", value: word });
        }
        if arguments.len() > MAX_ARGUMENTS {
            return Err(CurlError::Arguments);
        }
    }

    arguments.retain(|argument| !list_contains(IGNORED_OPTIONS, argument.name));
    Ok(arguments)
}

/// Parses combined short options, such as `-sSLXPOST`. The first option that takes a value consumes
/// the remaining letters.
fn parse_short_options<'a>(
    letters: &'a str,
    words: &mut impl Iterator<Item = &'a str>,
    arguments: &mut Vec<Argument<'a>>,
) -> Result<(), CurlError> {
    for (index, letter) in letters.char_indices().take(MAX_ARGUMENTS + 1) {
        let (short_option, value) = letters[index..].split_at(letter.len_utf8());
        let name = SHORT_OPTIONS
            .split(' ')
            .find_map(|pair| pair.strip_prefix(letter))
            .unwrap_or(short_option);
        if list_contains(OPTIONS_WITH_VALUE, name) && !value.is_empty() {
            arguments.push(Argument { name, value });
            break;
        }
        arguments.push(parse_option(name, words)?);
    }
    Ok(())
}

fn parse_option<'a>(
    name: &'a str,
    words: &mut impl Iterator<Item = &'a str>,
) -> Result<Argument<'a>, CurlError> {
    let value = if list_contains(OPTIONS_WITH_VALUE, name) { words.next() } else { Some("") };
    Ok(Argument { name, value: value.ok_or_else(|| CurlError::NoValue(format!("--{name}")))? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn combined_short_options_expand_to_long_names() {
        let words = "-sSLkXPUT -Gd a=1 --max-time=3 -o - -Z a.example -- -b";
        let words: Vec<String> = words.split(' ').map(str::to_owned).collect();
        let arguments = parse(&words).expect("arguments");
        let pairs =
            arguments.iter().map(|argument| format!("{}:{}", argument.name, argument.value));
        assert_eq!(
            pairs.collect::<Vec<_>>().join(" "),
            "location: insecure: request:PUT get: data:a=1 max-time:3 Z: url:a.example url:-b"
        );
    }
}
