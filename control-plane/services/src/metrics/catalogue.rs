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
    pub lazy_reason: Option<&'static str>,
}

impl Entry {
    fn new(name: &'static str, kind: &'static str, help: &'static str) -> Self {
        Self { name, kind, labels: Vec::new(), help, lazy_reason: None }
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
    fn register<C: Collector + Clone + 'static>(
        &mut self,
        entry: Entry,
        collector: prometheus::Result<C>,
    ) -> C {
        let metric =
            collector.expect("names of the catalogue are constants, checked by every test");
        self.registry
            .register(Box::new(metric.clone()))
            .expect("a name stands once in the catalogue");
        self.entries.push(entry);
        metric
    }

    pub(super) fn counter(&mut self, name: &'static str, help: &'static str) -> IntCounter {
        self.register(Entry::new(name, "counter", help), IntCounter::new(name, help))
    }

    /// Registers a counter, initialising a series for every combination of label values.
    pub(super) fn counter_vec<const N: usize>(
        &mut self,
        name: &'static str,
        help: &'static str,
        labels: [Label; N],
    ) -> IntCounterVec {
        let names = label_names(&labels);
        let collector = IntCounterVec::new(Opts::new(name, help), &names);
        let entry = Entry { labels: names, ..Entry::new(name, "counter", help) };
        let metric = self.register(entry, collector);
        for_each_combination(&labels, |values| drop(metric.with_label_values(values)));
        metric
    }

    pub(super) fn gauge(&mut self, name: &'static str, help: &'static str) -> IntGauge {
        self.register(Entry::new(name, "gauge", help), IntGauge::new(name, help))
    }

    /// Registers a gauge, initialising a series for every label value.
    pub(super) fn gauge_vec(
        &mut self,
        name: &'static str,
        help: &'static str,
        label: Label,
    ) -> IntGaugeVec {
        let collector = IntGaugeVec::new(Opts::new(name, help), &[label.0]);
        let entry = Entry { labels: vec![label.0], ..Entry::new(name, "gauge", help) };
        let metric = self.register(entry, collector);
        for_each_combination(&[label], |values| drop(metric.with_label_values(values)));
        metric
    }

    pub(super) fn float_gauge(&mut self, name: &'static str, help: &'static str) -> Gauge {
        self.register(Entry::new(name, "gauge", help), Gauge::new(name, help))
    }

    /// Registers a gauge whose series are only created when first set. `lazy_reason` documents why.
    pub(super) fn lazy_gauge_vec(
        &mut self,
        name: &'static str,
        help: &'static str,
        labels: &[&'static str],
        lazy_reason: &'static str,
    ) -> GaugeVec {
        let collector = GaugeVec::new(Opts::new(name, help), labels);
        let labels = labels.to_vec();
        let lazy_reason = Some(lazy_reason);
        self.register(Entry { labels, lazy_reason, ..Entry::new(name, "gauge", help) }, collector)
    }

    pub(super) fn histogram(
        &mut self,
        name: &'static str,
        help: &'static str,
        buckets: &[f64],
    ) -> Histogram {
        let options = HistogramOpts::new(name, help).buckets(buckets.to_vec());
        self.register(Entry::new(name, "histogram", help), Histogram::with_opts(options))
    }

    /// Registers a histogram, initialising a series for every label value.
    pub(super) fn histogram_vec(
        &mut self,
        name: &'static str,
        help: &'static str,
        label: Label,
        buckets: &[f64],
    ) -> HistogramVec {
        let options = HistogramOpts::new(name, help).buckets(buckets.to_vec());
        let collector = HistogramVec::new(options, &[label.0]);
        let entry = Entry { labels: vec![label.0], ..Entry::new(name, "histogram", help) };
        let metric = self.register(entry, collector);
        for_each_combination(&[label], |values| drop(metric.with_label_values(values)));
        metric
    }
}

fn label_names(labels: &[Label]) -> Vec<&'static str> {
    labels.iter().map(|(name, _)| *name).collect()
}

/// Calls `visit` with every combination of the labels' values.
fn for_each_combination(labels: &[Label], visit: impl Fn(&[&str])) {
    let mut combinations: Vec<Vec<&str>> = vec![Vec::new()];
    for (_, values) in labels {
        let extend_prefix = |prefix: &Vec<_>| {
            let prefix = prefix.clone();
            values.iter().map(move |value| [prefix.as_slice(), &[value.as_str()]].concat())
        };
        combinations = combinations.iter().flat_map(extend_prefix).collect();
    }
    combinations.iter().for_each(|values| visit(values));
}
