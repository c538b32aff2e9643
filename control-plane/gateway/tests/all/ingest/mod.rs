//! Ingest on real databases: signed batches in, rows, states and incidents out.
//! Every story runs on both back ends.

mod backtest;
mod behind;
mod confirmations;
mod correlation;
mod explain;
mod failure_rate;
mod fleet;
mod lasting;
mod numbers;
mod record;
mod secrets;
mod traces;
mod trouble;
mod vantage_faults;
mod votes;
