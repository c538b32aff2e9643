//! Registers metrics and collects their descriptions for the documentation.

use prometheus::core::Collector;
use prometheus::{
    Gauge, GaugeVec, Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge,
    IntGaugeVec, Opts, Registry,
};

/// The documentation for one metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub name: &'static str,
    /// The metric type: `counter`, `gauge` or `histogram`.
    pub kind: &'static str,
    pub labels: Vec<&'static str>,
    pub help: &'static str,
    /// Explains why the metric's series aren't created at startup, or `None` if they are.
    pub later: Option<&'static str>,
}

impl Entry {
    fn new(name: &'static str, kind: &'static str, help: &'static str) -> Self {
        Self { name, kind, labels: Vec::new(), help, later: None }
    }
}

#[derive(Debug, Default)]
pub(super) struct Catalogue {
    pub(super) registry: Registry,
    pub(super) entries: Vec<Entry>,
}

/// A label's name and all of its possible values.
type Label = (&'static str, Vec<String>);

impl Catalogue {
    fn add<C: Collector + Clone + 'static>(
        &mut self,
        entry: Entry,
        made: prometheus::Result<C>,
    ) -> C {
        let metric = made.expect("names of the catalogue are constants, checked by every test");
        self.registry
            .register(Box::new(metric.clone()))
            .expect("a name stands once in the catalogue");
        self.entries.push(entry);
        metric
    }

    pub(super) fn counter(&mut self, name: &'static str, help: &'static str) -> IntCounter {
        self.add(Entry::new(name, "counter", help), IntCounter::new(name, help))
    }

    /// Registers a counter, initialising a series for every combination of label values.
    pub(super) fn counters<const N: usize>(
        &mut self,
        name: &'static str,
        help: &'static str,
        labels: [Label; N],
    ) -> IntCounterVec {
        let names = names(&labels);
        let made = IntCounterVec::new(Opts::new(name, help), &names);
        let entry = Entry { labels: names, ..Entry::new(name, "counter", help) };
        let metric = self.add(entry, made);
        combine(&labels, |words| drop(metric.with_label_values(words)));
        metric
    }

    pub(super) fn gauge(&mut self, name: &'static str, help: &'static str) -> IntGauge {
        self.add(Entry::new(name, "gauge", help), IntGauge::new(name, help))
    }

    /// Registers a gauge, initialising a series for every label value.
    pub(super) fn gauges(
        &mut self,
        name: &'static str,
        help: &'static str,
        label: Label,
    ) -> IntGaugeVec {
        let made = IntGaugeVec::new(Opts::new(name, help), &[label.0]);
        let entry = Entry { labels: vec![label.0], ..Entry::new(name, "gauge", help) };
        let metric = self.add(entry, made);
        combine(&[label], |words| drop(metric.with_label_values(words)));
        metric
    }

    pub(super) fn float_gauge(&mut self, name: &'static str, help: &'static str) -> Gauge {
        self.add(Entry::new(name, "gauge", help), Gauge::new(name, help))
    }

    /// Registers a gauge whose series are only created when first set. `lazy_reason` documents why.
    pub(super) fn later_gauges(
        &mut self,
        name: &'static str,
        help: &'static str,
        labels: &[&'static str],
        later: &'static str,
    ) -> GaugeVec {
        let made = GaugeVec::new(Opts::new(name, help), labels);
        let (labels, later) = (labels.to_vec(), Some(later));
        self.add(Entry { labels, later, ..Entry::new(name, "gauge", help) }, made)
    }

    pub(super) fn histogram(
        &mut self,
        name: &'static str,
        help: &'static str,
        buckets: &[f64],
    ) -> Histogram {
        let options = HistogramOpts::new(name, help).buckets(buckets.to_vec());
        self.add(Entry::new(name, "histogram", help), Histogram::with_opts(options))
    }

    /// Registers a histogram, initialising a series for every label value.
    pub(super) fn histograms(
        &mut self,
        name: &'static str,
        help: &'static str,
        label: Label,
        buckets: &[f64],
    ) -> HistogramVec {
        let options = HistogramOpts::new(name, help).buckets(buckets.to_vec());
        let made = HistogramVec::new(options, &[label.0]);
        let entry = Entry { labels: vec![label.0], ..Entry::new(name, "histogram", help) };
        let metric = self.add(entry, made);
        combine(&[label], |words| drop(metric.with_label_values(words)));
        metric
    }
}

fn names(labels: &[Label]) -> Vec<&'static str> {
    labels.iter().map(|(name, _)| *name).collect()
}

/// Calls `visit` with every combination of the labels' values.
fn combine(labels: &[Label], each: impl Fn(&[&str])) {
    let mut combinations: Vec<Vec<&str>> = vec![Vec::new()];
    for (_, words) in labels {
        let longer = |begun: &Vec<_>| {
            let begun = begun.clone();
            words.iter().map(move |word| [begun.as_slice(), &[word.as_str()]].concat())
        };
        combinations = combinations.iter().flat_map(longer).collect();
    }
    combinations.iter().for_each(|words| each(words));
}
