//! Text representations of domain names, record data and response codes.
//!
//! A monitor's expectations and a name server's response are both converted to these types before
//! they are compared, so `10 Mail.Example.COM` equals `10 mail.example.com.`. The canonical forms
//! are:
//!
//! - Names are lowercase and end with a dot. A name without a trailing dot is also absolute.
//! - Addresses use their shortest form (RFC 5952).
//! - Text is double-quoted, with RFC 1035 escapes.
//!
//! To add a record type, add a variant to `monitor::RecordType` and to [`RecordData`], and handle
//! it in `data.rs`. The agent decodes records in `probe/dns/answer.rs`.

mod data;
mod name;
mod rcode;

pub use data::{RecordData, RecordDataError, authority_type, parameter_name};
pub use name::{DomainName, DomainNameError};
pub use rcode::{is_rcode, rcode_name};
